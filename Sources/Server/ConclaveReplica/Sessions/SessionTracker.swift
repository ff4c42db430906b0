import ConclaveCore
import ConclaveTree
import ConclaveWire

/// Who a session is connected through, as its leader sees it.
package enum SessionPlace: Equatable, Sendable {
    /// A connection of the leader's own.
    case here
    /// A learner, by the number of its connection.
    case learner(UInt64)
}

/// The life of sessions in every role: how they begin, which connection has them, and when they expire.
///
/// A session's timeout never changes, and no client is told another: it is all that the next leader knows, and a client that counts on
/// more believes in its locks when others hold them.
///
/// Differences from the reference: a local session outlives the end of the server's role, if its client comes back here; a session
/// whose upgrade is under way can be reattached, and is told nothing before it has ended.
struct SessionTracker: Sendable {
    /// The server's part for its clients.
    private(set) var role = ServingRole.none
    /// The sessions that only this server knows.
    private(set) var local: LocalSessions
    /// Of all others, where this server prepares transactions.
    private(set) var expiry: SessionExpiry
    private let options: ServerOptions
    private var ids: SessionIDGenerator
    /// At a leader: where each session is connected, once it has written.
    private var places: [SessionID: SessionPlace] = [:]
    /// At a learner: connections whose session the leader is to create.
    private var joining: [SessionID: ConnectionID] = [:]

    init(_ options: ServerOptions, wall: WallTime) {
        self.options = options
        expiry = SessionExpiry(tickMilliseconds: options.tickMilliseconds)
        local = LocalSessions(tickMilliseconds: options.tickMilliseconds)
        ids = SessionIDGenerator(serverID: options.serverID, startMilliseconds: wall.milliseconds)
    }

    /// Whether new sessions are made known to nobody.
    var makesLocalSessions: Bool { role == .readOnly || options.localSessions }

    mutating func become(_ role: ServingRole, now: Instant, _ pipeline: inout CommitPipeline) {
        (self.role, places, joining) = (role, [:], [:])
        expiry = SessionExpiry(tickMilliseconds: options.tickMilliseconds)
        guard role != .none else { return local.forgetUpgrades() }
        if !makesLocalSessions { local = LocalSessions(tickMilliseconds: options.tickMilliseconds) }
        local.restart(now: now)
        guard role.isPreparing else { return }
        // Every session gets its full time: nobody knows when it was last heard of.
        for (session, timeout) in pipeline.tree.sessions.sorted(by: { $0.key < $1.key }) {
            expiry.add(session, timeoutMilliseconds: Int64(timeout), now: now)
        }
        for session in pipeline.tree.ownersWithoutSession() { pipeline.closeSession(session) }
    }

    // MARK: Connecting

    mutating func create(
        _ request: ConnectRequest, on slot: Int, _ connections: inout ConnectionTable, _ pipeline: inout CommitPipeline,
        _ forwarder: inout RequestForwarder
    ) {
        guard pipeline.tree.sessions.count + local.count < options.sessionLimit else {
            let reason = DropReason.sessionLimit(options.sessionLimit)
            connections.log(.warning, "refused \(connections[slot].peer): \(reason)", .clientsRefused)
            return connections.close(slot, reason)
        }
        let timeout = offer(for: request)
        let session = ids.make { [joining, local] in
            pipeline.tree.sessions[$0] != nil || pipeline.preparer.isClosing($0) || joining[$0] != nil
                || local.isTaken($0)
        }
        guard !makesLocalSessions else { return attachLocal(session, timeout, slot, &connections) }
        connections.awaitSession(session, timeoutMilliseconds: timeout, slot)
        if role.isLearning {
            joining[session] = connections[slot].id
            forwarder.createSession(session, timeoutMilliseconds: timeout, connections[slot].credentials.identities)
        } else {
            // The expiry starts now, so that a session whose log write hangs is not immortal.
            expiry.add(session, timeoutMilliseconds: Int64(timeout), now: connections.now)
            pipeline.createSession(session, timeoutMilliseconds: timeout, for: .handshake(connections[slot].id))
        }
    }

    /// The password is checked before anything happens to the connection that holds the session (the reference closes that one
    /// first, even if the password then proves wrong).
    mutating func reattach(
        _ request: ConnectRequest, on slot: Int, _ connections: inout ConnectionTable, _ pipeline: inout CommitPipeline,
        _ forwarder: inout RequestForwarder
    ) {
        let session = request.session
        guard SessionPassword.matches(request.password, session: session) else {
            return connections.deny(session, isReadOnly: role == .readOnly, slot)
        }
        if let timeout = local.timeoutMilliseconds(of: session) {
            return attachLocal(session, timeout, slot, &connections)
        }
        // Another server may have made a session of this one's number global without this one hearing of it.
        guard role != .readOnly else { return connections.close(slot, .judgedElsewhere(session)) }
        let timeout = pipeline.timeoutMilliseconds(of: session) ?? offer(for: request)
        connections.awaitSession(session, timeoutMilliseconds: timeout, slot)
        if local.isUpgrading(session) {
            // The leader may not have heard of it yet, and would deny it.
            connections.close(session: session, .sessionMoved(session))
            if let old = joining.updateValue(connections[slot].id, forKey: session),
                let oldSlot = connections.slot(of: old)
            {
                connections.close(oldSlot, .sessionMoved(session))
            }
        } else if role.asksAboutSessions {
            forwarder.ask(.join(connections[slot].id), about: session, timeoutMilliseconds: timeout, isPing: false)
        } else if revalidate(session, by: .here, timeoutMilliseconds: timeout, isPing: false, &connections, pipeline) {
            connections.establish(session, timeoutMilliseconds: timeout, isReadOnly: false, slot)
        } else {
            connections.deny(session, isReadOnly: false, slot)
        }
    }

    /// The leader has said whether a session lives that a client has brought here.
    /// - Returns: the slot of the connection, if it has the session now.
    func revalidated(
        _ session: SessionID, on id: ConnectionID, isValid: Bool, _ connections: inout ConnectionTable,
        _ pipeline: inout CommitPipeline
    ) -> Int? {
        guard let slot = connections.slot(of: id), connections[slot].phase == .creating(session) else { return nil }
        let told = connections[slot].sessionTimeoutMilliseconds
        if !isValid {
            connections.deny(session, isReadOnly: false, slot)
        } else if pipeline.timeoutMilliseconds(of: session) != told {
            // The session was made after the question, if at all. The leader was asked with a guess then, which Apache's keeps.
            connections.close(slot, .timeoutUnknown(session))
        } else {
            connections.establish(session, timeoutMilliseconds: told, isReadOnly: false, slot)
            return slot
        }
        return nil
    }

    /// A session is in the tree.
    /// - Parameter timeout: a leader of an earlier release lowers what a learner has offered to its own limit.
    /// - Returns: the slot of the connection that has waited for it, and has it now.
    mutating func created(
        _ session: SessionID, timeoutMilliseconds timeout: Int32, for id: ConnectionID?,
        _ connections: inout ConnectionTable
    ) -> Int? {
        local.upgraded(session)
        // Only a new connection can tell the client of an upgraded session, and it must know before it hears of its ephemeral node.
        if let slot = connections.slot(of: session), connections[slot].sessionTimeoutMilliseconds > timeout {
            connections.close(slot, .timeoutLowered(session, milliseconds: timeout))
        }
        guard let id = id ?? joining.removeValue(forKey: session), let slot = connections.slot(of: id),
            connections[slot].phase == .creating(session)
        else { return nil }
        connections.establish(session, timeoutMilliseconds: timeout, isReadOnly: false, slot)
        return slot
    }

    private func offer(for request: ConnectRequest) -> Int32 {
        let range = options.sessionTimeoutRange
        return Int32(min(max(Int64(request.timeoutMilliseconds), range.lowerBound), range.upperBound))
    }

    private mutating func attachLocal(
        _ session: SessionID, _ timeout: Int32, _ slot: Int, _ connections: inout ConnectionTable
    ) {
        local.add(session, timeoutMilliseconds: timeout, now: connections.now)
        connections.establish(session, timeoutMilliseconds: timeout, isReadOnly: role == .readOnly, slot)
    }

    // MARK: Time

    /// Nobody can reach a server that does not serve, so nobody's time runs there.
    var nextDeadline: Instant {
        role == .none
            ? .distantFuture : min(expiry.nextDeadline ?? .distantFuture, local.nextDeadline ?? .distantFuture)
    }

    /// Keeps a session alive.
    /// - Returns: `false` if only the leader can.
    mutating func touch(_ session: SessionID, now: Instant) -> Bool {
        if local.contains(session) {
            local.touch(session, now: now)
            return true
        }
        expiry.touch(session, now: now)
        return role.isPreparing
    }

    mutating func expireGlobal(_ connections: inout ConnectionTable, _ pipeline: inout CommitPipeline) {
        guard role.isPreparing else { return }
        for session in expiry.expire(now: connections.now) where !pipeline.preparer.isClosing(session) {
            connections.statistics.sessionsExpired += 1
            connections.log(.info, "session \(session) expired", .sessionExpired)
            pipeline.closeSession(session)
        }
    }

    mutating func expireLocal(_ connections: inout ConnectionTable) {
        guard role != .none else { return }
        for session in local.expire(now: connections.now) {
            connections.statistics.sessionsExpired += 1
            connections.log(.info, "local session \(session) expired", .sessionExpired)
            connections.close(session: session, .sessionEnded(session))
        }
    }

    /// Ends a session as if its timeout had passed.
    /// - Returns: `false` if there is no such session, `nil` if another server decides about it.
    mutating func expire(_ session: SessionID, _ connections: inout ConnectionTable, _ pipeline: inout CommitPipeline)
        -> Bool?
    {
        if local.contains(session) {
            local.remove(session)
            connections.close(session: session, .sessionEnded(session))
            return true
        }
        guard role.isPreparing else { return nil }
        guard pipeline.tree.sessions[session] != nil else { return false }
        if !pipeline.preparer.isClosing(session) { pipeline.closeSession(session) }
        return true
    }

    /// A session has left the tree.
    mutating func closed(_ session: SessionID) {
        expiry.remove(session)
        places[session] = nil
        if options.localSessions { local.endedElsewhere.insert(session) }
    }

    // MARK: Writes of local sessions

    /// Looks at a write of a local session. One that needs a global session makes it one.
    /// - Returns: `false` if nobody else has to hear of it, see ``answerLocally(_:_:_:)``.
    mutating func admitsLocalWrite(
        _ request: Request, _ body: ByteReader, _ connections: inout ConnectionTable, _ pipeline: inout CommitPipeline,
        _ forwarder: inout RequestForwarder
    ) -> Bool {
        guard request.operation != .closeSession else { return false }
        guard WriteOutline(request.operation, body)?.firstEphemeral != nil else { return true }
        guard options.upgradesLocalSessions else { return false }
        let (session, slot) = (request.session, request.slot)
        connections.log(.debug, "local session \(session) becomes a global one")
        // What was heard of it so far, the leader was not told.
        connections.forgetTouch(slot)
        local.upgrade(session, for: role.isLearning ? request.xid : nil)
        let timeout = connections[slot].sessionTimeoutMilliseconds
        if role.isLearning {
            forwarder.createSession(session, timeoutMilliseconds: timeout, connections[slot].credentials.identities)
        } else {
            propose(session, timeout, at: .here, now: connections.now, &pipeline)
        }
        return true
    }

    /// Ends a local session, or refuses its ephemeral node.
    mutating func answerLocally(_ request: Request, _ body: ByteReader, _ connections: inout ConnectionTable) {
        if request.operation == .closeSession {
            // A later request may have made it a global one; then it ends when its time is over.
            if local.contains(request.session) { connections.reply(to: request) }
            local.remove(request.session)
            connections.close(request.slot, .sessionEnded(request.session))
        } else if request.operation == .multi, let outline = WriteOutline(.multi, body),
            let index = outline.firstEphemeral
        {
            let results = MultiResult.failures(count: outline.parts, failedAt: index, .ephemeralOnLocalSession)
            connections.reply(to: request) { $0.writeMultiResults(results) }
        } else {
            connections.fail(request, .ephemeralOnLocalSession)
        }
    }

    /// The leader has answered a write. If that needed an upgrade and no session was made, this one has ended.
    mutating func answered(_ request: Request, _ connections: inout ConnectionTable) {
        let session = request.session
        guard local.upgradingRequest(of: session) == request.xid else { return }
        local.upgraded(session)
        connections.close(session: session, .sessionEnded(session))
        guard let id = joining.removeValue(forKey: session), let slot = connections.slot(of: id) else { return }
        connections.deny(session, isReadOnly: false, slot)
    }

    // MARK: At the leader

    /// A client has brought a session to a server, or has sent a ping there.
    ///
    /// A ping may have been on its way for long, while its client went elsewhere: it must not take the session back, for after it may
    /// come writes that the client has given up and looked for in vain.
    ///
    /// - Parameter told: the timeout that the client hears there. Learners of Apache and of earlier releases negotiate anew when a
    ///   client comes back. The session then gets the longest that its client may count on, for as long as this server leads.
    /// - Returns: whether it lives; it is served there from now on.
    mutating func revalidate(
        _ session: SessionID, by place: SessionPlace, timeoutMilliseconds told: Int32, isPing: Bool,
        _ connections: inout ConnectionTable, _ pipeline: CommitPipeline
    ) -> Bool {
        guard isAlive(session, pipeline) else { return false }
        if isPing, let known = places[session], known != place { return false }
        let kept = expiry.timeoutMilliseconds(of: session) ?? Int64(pipeline.tree.sessions[session] ?? 0)
        expiry.add(session, timeoutMilliseconds: max(kept, Int64(told)), now: connections.now)
        places[session] = place
        if place != .here { connections.close(session: session, .sessionMoved(session)) }
        return true
    }

    mutating func create(
        forwarded request: ForwardedRequest, from place: SessionPlace, _ connections: inout ConnectionTable,
        _ pipeline: inout CommitPipeline
    ) {
        guard pipeline.tree.sessions.count < options.sessionLimit else {
            // No session, no answer: the learner's client tries again elsewhere.
            let reason = DropReason.sessionLimit(options.sessionLimit)
            return connections.log(.warning, "refused a session: \(reason)", .clientsRefused)
        }
        var reader = request.body.reader
        // The learner has negotiated, and may have told its client already: this server's limits do not apply.
        propose(request.session, max((try? reader.readInt32()) ?? 0, 1), at: place, now: connections.now, &pipeline)
    }

    /// Why a learner's write is not done; `nil` if its session may write from there.
    mutating func refusal(of request: ForwardedRequest, from place: SessionPlace, _ pipeline: CommitPipeline)
        -> ZooKeeperError.Code?
    {
        let isGlobal = isAlive(request.session, pipeline)
        guard isGlobal || mayBeLocalElsewhere(request, pipeline) else { return .sessionExpired }
        guard !request.isRefused else { return .sessionMoved }
        guard request.operation.isWrite else { return .unimplemented }
        guard isGlobal else { return nil }
        if let known = places[request.session] { return known == place ? nil : .sessionMoved }
        places[request.session] = place
        return nil
    }

    private mutating func propose(
        _ session: SessionID, _ timeout: Int32, at place: SessionPlace, now: Instant, _ pipeline: inout CommitPipeline
    ) {
        expiry.add(session, timeoutMilliseconds: Int64(timeout), now: now)
        places[session] = place
        pipeline.createSession(session, timeoutMilliseconds: timeout)
    }

    /// Whether a session is there, or on its way into the tree, and not about to end.
    private func isAlive(_ session: SessionID, _ pipeline: CommitPipeline) -> Bool {
        (pipeline.tree.sessions[session] != nil || expiry.contains(session)) && !pipeline.preparer.isClosing(session)
    }

    /// Whether an unknown session may be one that a learner keeps to itself: its number is not one of ours, and as far as we know
    /// it has not been a global one. An ephemeral node would belong to nobody.
    private func mayBeLocalElsewhere(_ request: ForwardedRequest, _ pipeline: CommitPipeline) -> Bool {
        let session = request.session
        return options.localSessions && UInt8(truncatingIfNeeded: session.rawValue >> 56) != options.serverID
            && !pipeline.preparer.isClosing(session) && !local.endedElsewhere.contains(session)
            && WriteOutline(request.operation, request.body.reader)?.firstEphemeral == nil
    }
}
