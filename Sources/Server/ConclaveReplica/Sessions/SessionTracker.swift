import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// The server to which a session is connected, as the leader sees it.
package enum SessionOwner: Equatable, Sendable {
    /// The session is connected to the leader itself.
    case here
    /// The session is connected to the learner with this link id.
    case learner(UInt64)
}

/// Creates, moves and expires sessions, in every role.
///
/// A session's timeout never changes, and a client is never told a different one. The next leader knows only the stored
/// timeout, so a client that relied on a longer one would trust its locks while others hold them.
///
/// Unlike in Apache ZooKeeper, a local session survives a change of role if its client reconnects to this server. A
/// client can also reconnect during its session's upgrade, and gets its response when the upgrade has finished.
struct SessionTracker: Sendable {
    /// The role in which the server currently serves clients.
    private(set) var role = ServingRole.none
    /// The sessions that only this server knows.
    private(set) var local: LocalSessions
    /// The expiry times of global sessions. Only a leader or a standalone server tracks them.
    private(set) var expiry: SessionExpiry
    private let options: ServerOptions
    private var ids: SessionIDGenerator
    /// On a leader, the server to which each session is connected, as far as that is known.
    private var places: [SessionID: SessionOwner] = [:]
    /// On a learner, the connections that wait for the leader to create their sessions.
    private var joining: [SessionID: ConnectionID] = [:]
    var beforeLogin = ExtensionBeforeLogin.bounded

    init(_ options: ServerOptions, wall: WallTime) {
        self.options = options
        expiry = SessionExpiry(bucketMilliseconds: options.expiryBucketMilliseconds)
        local = LocalSessions(options)
        ids = SessionIDGenerator(
            serverID: options.serverID, secret: options.access.secret, startMilliseconds: wall.milliseconds)
    }

    /// Whether new sessions are local to this server.
    var makesLocalSessions: Bool { role == .readOnly || options.localSessions }

    mutating func become(_ role: ServingRole, now: Instant, _ pipeline: inout CommitPipeline) {
        (self.role, places, joining) = (role, [:], [:])
        expiry = SessionExpiry(bucketMilliseconds: options.expiryBucketMilliseconds)
        guard role != .none else { return local.forgetUpgrades() }
        if !makesLocalSessions { local = LocalSessions(options) }
        local.restart(now: now)
        guard role.isPreparing else { return }
        // Every session gets its full timeout, because this server does not know when it was last active.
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
            // A leader that refuses a session sends no reply, so the entries of closed connections are dropped in bulk.
            if joining.count > 2 * connections.statistics.connections {
                joining = joining.filter { connections.slot(of: $0.value) != nil }
            }
            joining[session] = connections[slot].id
            forwarder.createSession(session, timeoutMilliseconds: timeout, connections[slot].credentials.identities)
        } else {
            // Start the timeout now, so that the session expires even if its log write hangs.
            expiry.add(session, timeoutMilliseconds: Int64(timeout), now: connections.now)
            pipeline.createSession(session, timeoutMilliseconds: timeout, for: .handshake(connections[slot].id))
        }
    }

    /// Reconnects a client to an existing session. The password is checked before the session's current connection is
    /// touched. Apache ZooKeeper closes that connection first, even if the password is wrong.
    mutating func reattach(
        _ request: ConnectRequest, on slot: Int, _ connections: inout ConnectionTable, _ pipeline: inout CommitPipeline,
        _ forwarder: inout RequestForwarder
    ) {
        let session = request.session
        guard SessionPassword.matches(request.password, session: session) else {
            return connections.deny(session, isReadOnly: role == .readOnly, slot)
        }
        takeOver(session, offering: offer(for: request), on: slot, &connections, &pipeline, &forwarder)
    }

    /// Handles a request to resume a session from a client that has yet to log in. The session's timeout restarts, but
    /// the session stays with its current connection; see ``PendingLogin``.
    mutating func extendBeforeLogin(
        _ request: ConnectRequest, on slot: Int, _ connections: inout ConnectionTable, _ pipeline: inout CommitPipeline,
        _ forwarder: inout RequestForwarder
    ) {
        let (session, now) = (request.session, connections.now)
        guard SessionPassword.matches(request.password, session: session) else {
            return connections.deny(session, isReadOnly: role == .readOnly, slot)
        }
        if let timeout = local.timeoutMilliseconds(of: session) {
            guard local.extendUnproven(session, extraMilliseconds: options.extraLoginMilliseconds, now: now) else {
                return connections.close(slot, .notExtended(session))
            }
            return connections.awaitLogin(session, timeoutMilliseconds: timeout, isReadOnly: role == .readOnly, slot)
        }
        guard role != .readOnly else { return connections.close(slot, .judgedElsewhere(session)) }
        let (id, timeout) = (connections[slot].id, pipeline.timeoutMilliseconds(of: session) ?? offer(for: request))
        connections.awaitSession(session, timeoutMilliseconds: timeout, slot)
        switch beforeLogin {
        case .bounded where role == .standalone:
            let isExtended = revalidate(
                session, by: .here, timeoutMilliseconds: timeout, purpose: .beforeLogin, &connections, pipeline)
            answerBeforeLogin(on: id, isExtended: isExtended, &connections, &pipeline)
        case .bounded:
            forwarder.ask(.beforeLogin(id), about: session, timeoutMilliseconds: timeout, purpose: .beforeLogin)
        case .byTouchAndSync:
            let touch = SessionTouch(session, timeoutMilliseconds: timeout)
            forwarder.touch(touch, thenSyncFor: connections[slot], slot: slot, now: now)
        case .byMoving: takeOver(session, offering: timeout, on: slot, &connections, &pipeline, &forwarder)
        }
    }

    /// Answers the connect request of a client that has yet to log in, after the leader has dealt with it.
    ///
    /// If the session exists and was not extended, the client gets no response. It would take a positive one for a
    /// restarted timeout, and a negative one to mean that its ephemeral nodes are gone.
    func answerBeforeLogin(
        on id: ConnectionID, isExtended: Bool, _ connections: inout ConnectionTable, _ pipeline: inout CommitPipeline
    ) {
        guard let slot = connections.slot(of: id), case .creating(let session) = connections[slot].phase else { return }
        guard !pipeline.preparer.isClosing(session), let timeout = pipeline.timeoutMilliseconds(of: session) else {
            // The leader may have extended a session whose creation has not been applied here yet.
            guard isExtended, beforeLogin == .bounded else { return connections.deny(session, isReadOnly: false, slot) }
            return connections.close(slot, .timeoutUnknown(session))
        }
        guard isExtended else { return connections.close(slot, .notExtended(session)) }
        connections.awaitLogin(session, timeoutMilliseconds: timeout, isReadOnly: false, slot)
    }

    /// Moves a session to the connection that asked for it, if that connection has now logged in.
    mutating func reattachAfterLogin(
        on slot: Int, _ connections: inout ConnectionTable, _ pipeline: inout CommitPipeline,
        _ forwarder: inout RequestForwarder
    ) {
        guard case .loggingIn(let session) = connections[slot].phase, connections[slot].credentials.isAdmitted
        else { return }
        let told = connections[slot].sessionTimeoutMilliseconds
        takeOver(session, offering: told, on: slot, &connections, &pipeline, &forwarder)
    }

    /// Restarts a session's timeout and moves the session to a connection, through the leader if necessary.
    /// - Parameter offer: the timeout to assume if this server does not know the session.
    private mutating func takeOver(
        _ session: SessionID, offering offer: Int32, on slot: Int, _ connections: inout ConnectionTable,
        _ pipeline: inout CommitPipeline, _ forwarder: inout RequestForwarder
    ) {
        if let timeout = local.timeoutMilliseconds(of: session) {
            return attachLocal(session, timeout, slot, &connections)
        }
        // A read-only server must not declare an unknown session expired, because it may have missed the session's
        // creation as a global one.
        guard role != .readOnly else { return connections.close(slot, .judgedElsewhere(session)) }
        let timeout = pipeline.timeoutMilliseconds(of: session) ?? offer
        connections.awaitSession(session, timeoutMilliseconds: timeout, slot)
        if local.isUpgrading(session) {
            // Wait for the upgrade instead of asking the leader, which may not know the session yet and would reject
            // it.
            connections.close(session: session, .sessionMoved(session))
            if let old = joining.updateValue(connections[slot].id, forKey: session),
                let oldSlot = connections.slot(of: old)
            {
                connections.close(oldSlot, .sessionMoved(session))
            }
        } else if role.asksAboutSessions {
            forwarder.closeConnections(ofMoved: session, &connections)
            forwarder.ask(
                .join(connections[slot].id), about: session, timeoutMilliseconds: timeout, purpose: .reconnect)
        } else if revalidate(
            session, by: .here, timeoutMilliseconds: timeout, purpose: .reconnect, &connections, pipeline)
        {
            connections.establish(session, timeoutMilliseconds: timeout, isReadOnly: false, slot)
        } else {
            connections.deny(session, isReadOnly: false, slot)
        }
    }

    /// Completes a reconnect after the leader has said whether the session is alive.
    /// - Returns: the connection's slot if the session is now established on it.
    func revalidated(
        _ session: SessionID, on id: ConnectionID, isValid: Bool, _ connections: inout ConnectionTable,
        _ pipeline: inout CommitPipeline
    ) -> Int? {
        guard let slot = connections.slot(of: id), connections[slot].phase == .creating(session) else { return nil }
        let told = connections[slot].sessionTimeoutMilliseconds
        if !isValid {
            connections.deny(session, isReadOnly: false, slot)
        } else if pipeline.timeoutMilliseconds(of: session) != told {
            // This server did not know the session when it asked, so it sent a guessed timeout, which an Apache leader
            // keeps. Make the client reconnect.
            connections.close(slot, .timeoutUnknown(session))
        } else {
            connections.establish(session, timeoutMilliseconds: told, isReadOnly: false, slot)
            return slot
        }
        return nil
    }

    /// Handles the leader's reply about the session of a kept connection.
    /// - Returns: the connection's slot if it may proceed.
    func confirmed(
        _ session: SessionID, keptOn id: ConnectionID, isValid: Bool, _ connections: inout ConnectionTable
    ) -> Int? {
        guard let slot = connections.slot(of: id), !connections[slot].isClosing else { return nil }
        // The session has ended or moved. A client that is still there learns which when it reconnects.
        if !isValid { connections.close(slot, .notServing) }
        return isValid ? slot : nil
    }

    /// Handles a createSession transaction that has been applied.
    /// - Parameter timeout: the committed timeout.
    /// - Returns: the slot of the waiting connection on which the session is now established.
    mutating func created(
        _ session: SessionID, timeoutMilliseconds timeout: Int32, for id: ConnectionID?,
        _ connections: inout ConnectionTable
    ) -> Int? {
        local.upgraded(session)
        // The client counts the timeout from its connect response, however long the transaction has taken.
        expiry.touch(session, now: connections.now)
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

    /// When the next session expires. None expires while the server is not serving, because clients cannot reach it.
    var nextDeadline: Instant {
        role == .none
            ? .distantFuture : min(expiry.nextDeadline ?? .distantFuture, local.nextDeadline ?? .distantFuture)
    }

    /// Restarts a session's timeout.
    /// - Returns: `false` if the activity has to be reported to the leader instead.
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
            connections.close(ended: session)
        }
    }

    /// Ends a session as if its timeout had passed.
    /// - Returns: `false` if there is no such session, `nil` if another server decides about it.
    mutating func expire(_ session: SessionID, _ connections: inout ConnectionTable, _ pipeline: inout CommitPipeline)
        -> Bool?
    {
        if local.contains(session) {
            local.remove(session)
            connections.close(ended: session)
            return true
        }
        guard role.isPreparing else { return nil }
        guard pipeline.tree.sessions[session] != nil else { return false }
        if !pipeline.preparer.isClosing(session) { pipeline.closeSession(session) }
        return true
    }

    /// Forgets a session whose closeSession transaction has been applied.
    mutating func closed(_ session: SessionID) {
        expiry.remove(session)
        places[session] = nil
        if options.localSessions { local.endedElsewhere.insert(session) }
    }

    // MARK: Writes of local sessions

    /// Checks a local session's write, and upgrades the session if the write creates an ephemeral node.
    /// - Returns: `false` if the write gets no transaction, and must go to ``answerLocally(_:_:_:)``.
    mutating func admitsLocalWrite(
        _ request: Request, _ body: ByteReader, _ connections: inout ConnectionTable, _ pipeline: inout CommitPipeline,
        _ forwarder: inout RequestForwarder
    ) -> Bool {
        guard request.operation != .closeSession else { return false }
        guard WriteOutline(request.operation, body)?.firstEphemeral != nil else { return true }
        guard options.upgradesLocalSessions else { return false }
        let (session, slot) = (request.session, request.slot)
        connections.log(.debug, "local session \(session) becomes a global one")
        // The leader was never told of this session's activity, so make the next request report it.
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
            // A later request may have upgraded the session already. The global session then ends by expiring.
            if local.contains(request.session) { connections.reply(to: request) }
            local.remove(request.session)
            connections.close(ended: request.session)
        } else if request.operation == .multi, let outline = WriteOutline(.multi, body),
            let index = outline.firstEphemeral
        {
            let results = MultiResult.failures(count: outline.parts, failedAt: index, .ephemeralOnLocalSession)
            connections.reply(to: request) { $0.writeMultiResults(results) }
        } else {
            connections.fail(request, .ephemeralOnLocalSession)
        }
    }

    /// Handles the reply to a write. If the write triggered an upgrade that created no global session, the session has
    /// ended.
    mutating func answered(_ request: Request, _ connections: inout ConnectionTable) {
        let session = request.session
        guard local.upgradingRequest(of: session) == request.xid else { return }
        local.upgraded(session)
        connections.close(ended: session)
        guard let id = joining.removeValue(forKey: session), let slot = connections.slot(of: id) else { return }
        connections.deny(session, isReadOnly: false, slot)
    }

    // MARK: At the leader

    /// Checks a session whose client has reconnected to, or pinged, the server at `place`.
    ///
    /// A delayed ping can arrive after its client has moved. It must not move the session back, because it may be
    /// followed by writes that the client has already concluded were lost.
    ///
    /// - Parameter told: the timeout that the server at `place` tells the client. Apache's learners
    ///   renegotiate it on a reconnect. While this server leads, it honours the longest timeout that
    ///   the client may rely on.
    /// - Returns: whether the session's timeout has restarted. If so, the session now belongs to `place`, unless the
    ///   client has yet to log in.
    mutating func revalidate(
        _ session: SessionID, by place: SessionOwner, timeoutMilliseconds told: Int32,
        purpose: RevalidationRequest.Purpose,
        _ connections: inout ConnectionTable, _ pipeline: CommitPipeline
    ) -> Bool {
        if purpose == .beforeLogin { return renew(session, purpose: purpose, now: connections.now, pipeline) }
        guard isAlive(session, pipeline) else { return false }
        if purpose == .ping, let known = places[session], known != place { return false }
        let kept = expiry.timeoutMilliseconds(of: session) ?? Int64(pipeline.tree.sessions[session] ?? 0)
        expiry.add(session, timeoutMilliseconds: max(kept, Int64(told)), now: connections.now)
        places[session] = place
        if place != .here { connections.close(session: session, .sessionMoved(session)) }
        return true
    }

    /// Restarts a session's timeout without moving the session. The leader does this when it sends a positive reply
    /// that has had to wait, because the Java client, the C client and kazoo count the timeout from the reply.
    /// - Returns: whether the timeout has restarted.
    mutating func renew(
        _ session: SessionID, purpose: RevalidationRequest.Purpose, now: Instant, _ pipeline: CommitPipeline
    ) -> Bool {
        guard isAlive(session, pipeline) else { return false }
        guard purpose == .beforeLogin else { return expiry.touch(session, now: now) }
        return expiry.extendUnproven(session, extraMilliseconds: options.extraLoginMilliseconds, now: now)
    }

    mutating func create(
        forwarded request: ForwardedRequest, from place: SessionOwner, _ connections: inout ConnectionTable,
        _ pipeline: inout CommitPipeline
    ) {
        guard pipeline.tree.sessions.count < options.sessionLimit else {
            // The learner gets no reply, so its client times out and tries another server.
            let reason = DropReason.sessionLimit(options.sessionLimit)
            return connections.log(.warning, "refused a session: \(reason)", .clientsRefused)
        }
        var reader = request.body.reader
        // This server's timeout limits do not apply, because the learner has negotiated the timeout and may have told
        // its client already.
        propose(request.session, max((try? reader.readInt32()) ?? 0, 1), at: place, now: connections.now, &pipeline)
    }

    /// Returns the error for a forwarded write; `nil` if its session may write through that learner.
    mutating func refusal(of request: ForwardedRequest, from place: SessionOwner, _ pipeline: CommitPipeline)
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
        _ session: SessionID, _ timeout: Int32, at place: SessionOwner, now: Instant, _ pipeline: inout CommitPipeline
    ) {
        expiry.add(session, timeoutMilliseconds: Int64(timeout), now: now)
        places[session] = place
        pipeline.createSession(session, timeoutMilliseconds: timeout)
    }

    /// Whether a session exists or is being created, and is not being closed.
    private func isAlive(_ session: SessionID, _ pipeline: CommitPipeline) -> Bool {
        (pipeline.tree.sessions[session] != nil || expiry.contains(session)) && !pipeline.preparer.isClosing(session)
    }

    /// Whether a write from an unknown session may come from a learner's local session. Another server must have issued
    /// the id, and the session must not be an ended global one. The write must not create an ephemeral node, which
    /// would have no owner.
    private func mayBeLocalElsewhere(_ request: ForwardedRequest, _ pipeline: CommitPipeline) -> Bool {
        let session = request.session
        return options.localSessions && UInt8(truncatingIfNeeded: session.rawValue >> 56) != options.serverID
            && !pipeline.preparer.isClosing(session) && !local.endedElsewhere.contains(session)
            && WriteOutline(request.operation, request.body.reader)?.firstEphemeral == nil
    }
}
