import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// The client-facing half of a server. It routes each request through the parts that own the state.
///
/// ```
/// ConnectionTable ─▶ Handshake, SessionTracker, Authenticator
///                 ─▶ ReadProcessor
///                 ─▶ CommitPipeline, or at a learner RequestForwarder ─ commit ─▶ tree ─▶ watches ─▶ reply
/// ```
///
/// ``ReplicaMachine`` takes the proposals, and decides what is committed and which ``role`` the server has. Nothing is
/// applied, answered or shown to a reader before it is committed. The only exception is the ``ReleaseAnnouncer``'s
/// events.
package struct ServerMachine: Sendable {
    private(set) var connections: ConnectionTable
    var handshake: Handshake
    private(set) var sessions: SessionTracker
    private(set) var pipeline: CommitPipeline
    private var authenticator: Authenticator
    private var filter: RequestFilter
    private var reader: ReadProcessor
    private(set) var forwarder = RequestForwarder()
    var metrics = ServerMetrics()

    /// The last applied zxid when the server last began to serve clients, and when it last stopped.
    private(set) var served: (from: Zxid, through: Zxid)
    /// On a standalone server, the committed zxid that could not be reached within the turn's budget. The next turn
    /// applies the rest.
    private var unapplied: Zxid?
    /// Whether a request has needed the leader's lease since ``leads(through:at:)`` was last called.
    private var wantsLease = false
    private var hasWrongDigest = false

    /// Takes over a tree that recovery has built, and serves as a standalone server.
    package init(options: ServerOptions, tree: DataTree, commandWords: Set<String>, at moment: Moment) {
        connections = ConnectionTable(options, lastApplied: tree.lastProcessed, now: moment.now)
        handshake = Handshake(options, words: commandWords, now: moment.now)
        sessions = SessionTracker(options, wall: moment.wall)
        pipeline = CommitPipeline(tree, options, wall: moment.wall)
        authenticator = Authenticator(options)
        filter = RequestFilter(options)
        reader = ReadProcessor(options)
        served = (.zero, .zero)
        startServing(as: .standalone, at: moment)
    }

    package var options: ServerOptions { @inline(__always) _read { yield authenticator.options } }
    var tree: DataTree { @inline(__always) _read { yield pipeline.tree } }
    var role: ServingRole { sessions.role }
    private var now: Instant { connections.now }
    @inline(__always) private var load: ServerLoad {
        let count = pipeline.count &+ forwarder.count
        guard count > 0 else { return .normal }
        return options.backPressure.load(requests: count, bytes: pipeline.requestBytes &+ forwarder.requestBytes)
    }

    private mutating func advance(to moment: Moment) {
        connections.now = max(now, moment.now)
        pipeline.setTime(moment.wall)
    }

    // MARK: Clients

    /// - Parameter identities: the identities that the client has already proven on another port.
    mutating func connectionOpened(
        peer: String, peerAddress: String, identities: [Identity]? = nil, at moment: Moment
    ) -> ConnectionID {
        advance(to: moment)
        let id = connections.open(peer: peer, address: peerAddress, at: moment.wall)
        if let identities, let slot = connections.slot(of: id) { authenticator.adopt(identities, slot, &connections) }
        return id
    }

    mutating func received(_ bytes: Span<UInt8>, on id: ConnectionID, at moment: Moment) {
        advance(to: moment)
        guard let slot = connections.slot(of: id), !connections[slot].isClosing else { return }
        connections.receive(bytes, slot)
        process(slot)
    }

    mutating func handle(_ event: ConnectionEvent, on id: ConnectionID, at moment: Moment) {
        advance(to: moment)
        guard let slot = connections.slot(of: id) else { return }
        switch event {
        case .drained: proceed(slot)
        case .closed: connections.remove(id)
        case .abandoned: connections.abandon(slot)
        case .inputEnded: connections.endInput(slot)
        case .answered(let text): connections.answerCommand(text, slot)
        case .secured(let subject): authenticator.secured(slot, subject: subject, &connections)
        case .judged(let step):
            authenticator.judged(step, slot, &connections)
            sessions.reattachAfterLogin(on: slot, &connections, &pipeline, &forwarder)
        case .revoked(let reason): authenticator.turnAway(slot, reason, &connections)
        }
    }

    mutating func handle(_ event: ServiceEvent, at moment: Moment) {
        advance(to: moment)
        switch event {
        case .loginsChanged(let logins): authenticator.replace(logins, &connections)
        case .admitted(let identities, let port): authenticator.admitted(identities, at: port)
        case .refused(let refusal): authenticator.refused(refusal, &connections)
        case .connectionsRejected(let count): connections.statistics.rejectedConnections += count
        case .openedPlain(let isLocal): connections.statistics.openedPlain(isLocal: isLocal)
        case .resetServerStatistics: connections.statistics.reset()
        case .resetConnectionStatistics: connections.resetConnectionStatistics()
        }
    }

    mutating func expire(_ session: SessionID, at moment: Moment) -> Bool? {
        advance(to: moment)
        return sessions.expire(session, &connections, &pipeline)
    }

    mutating func takeOutput(into output: inout ReplicaOutput) {
        connections.takeOutput(into: &output)
        authenticator.audit.takeEntries(into: &output.audit)
    }

    mutating func flush(_ id: ConnectionID, _ send: (_ bytes: [UInt8], _ mayKeep: Bool) -> Void) {
        if let slot = connections.slot(of: id) { connections.flush(slot, send) }
    }

    // MARK: Time

    var nextDeadline: Instant {
        guard !connections.budget.needsTurn else { return now }
        let deadline = min(handshake.expectsLeaderUntil ?? .distantFuture, sessions.nextDeadline)
        let sweep = role.isPreparing ? max(now, pipeline.nextSweep) : .distantFuture
        return min(min(deadline, connections.nextDeadline), sweep)
    }

    /// Begins a turn of the event loop, serves the connections that have waited longest, and runs the timeouts.
    mutating func tick(at moment: Moment) {
        advance(to: moment)
        connections.budget.beginTurn()
        connections.closeUnvouched()
        if let zxid = unapplied.take() { committed(through: zxid, at: moment) }
        for _ in 0..<connections.budget.waitingCount {
            guard let id = connections.budget.nextWaiting() else { break }
            guard let slot = connections.slot(of: id) else { continue }
            connections.endDelay(slot)
            proceed(slot)
        }
        for ping in connections.takeLatePings() { read(ping, ByteReader([])) }
        sessions.expireGlobal(&connections, &pipeline)
        if role.isPreparing { pipeline.deleteExpiredNodes(now: now) }
        if handshake.endsWaiting(now: now) {
            if role == .none { closeKeptConnections() }
            resumePaused()
        }
        sessions.expireLocal(&connections)
        connections.closeSilent()
    }

    // MARK: Roles

    /// Begins to serve, and asks the leader about the session of each connection that is still kept.
    ///
    /// - Parameters:
    ///   - epochStart: the epoch's zxid with counter 0, which precedes the leader's first transaction.
    ///   - pingMilliseconds: the longest time between two PINGs of the leader; `nil` if there is no leader.
    ///   - leaderRevalidation: on a learner, the level from its leader's ``LeaderInfo``.
    ///   - isRelayed: whether this server is an observer that learns from a follower.
    mutating func startServing(
        as role: ServingRole, epochStart: Zxid? = nil, pingMilliseconds: Int64? = nil,
        leaderRevalidation: RevalidationLevel = .plain, isRelayed: Bool = false, at moment: Moment
    ) {
        advance(to: moment)
        if let epochStart { withTree { $0.beginEpoch(at: epochStart) } }
        served.from = tree.lastProcessed
        pipeline.restart(authenticator.options, now: now)
        pipeline.leadsThrough = role == .leader ? .start : .distantFuture
        forwarder = RequestForwarder()
        // A leader's snapshot may have replaced the tree since the server last served.
        reader.forgetTree()
        reader.confirmsPings = role.isPreparing || role.isLearning && leaderRevalidation >= .confirmed
        sessions.beforeLogin = ExtensionBeforeLogin(as: role, leader: leaderRevalidation, isRelayed: isRelayed)
        sessions.become(role, now: now, &pipeline)
        handshake.leaderFound(now: now)
        // A relay's PINGs are dated back already, by up to one interval.
        let expiresExactly = role.isLearning && leaderRevalidation >= .confirmed && !isRelayed
        connections.contact.begin(pingMilliseconds: pingMilliseconds, expiresExactly: expiresExactly, now: now)
        if role == .leader, !options.leaderServesClients { connections.closeSessions(.leaderDoesNotServe) }
        for slot in connections.keptSlots {
            guard let session = connections[slot].session, !sessions.local.contains(session) else {
                release(slot)
                continue
            }
            // Ask as for a ping, which never takes a session from the server to which its client has moved.
            let timeout = connections[slot].sessionTimeoutMilliseconds
            forwarder.ask(.kept(connections[slot].id), about: session, timeoutMilliseconds: timeout, purpose: .ping)
        }
    }

    /// Stops serving. Transactions that are already logged are still applied if they commit.
    ///
    /// - Parameter milliseconds: how long new clients, and connections without a request in flight, wait for the next
    ///   leader. All other clients are disconnected.
    mutating func stopServing(at moment: Moment, expectingLeaderWithin milliseconds: Int64 = 0) {
        advance(to: moment)
        if role.hasQuorum { handshake.expectLeader(withinMilliseconds: milliseconds, now: now) }
        served.through = tree.lastProcessed
        if milliseconds == 0 || role == .readOnly {
            connections.closeSessions(.notServing)
        } else if role.hasQuorum {
            connections.keepSessions(unanswered: forwarder.unansweredPings)
        }
        pipeline.dropUnlogged()
        reader.announcer.removeAll()
        pipeline.leadsThrough = .distantFuture
        forwarder = RequestForwarder()
        sessions.become(.none, now: now, &pipeline)
        authenticator.audit.abandon()
    }

    /// Records when this server has last heard its leader, or as a leader its quorum.
    mutating func heardLeader(at moment: Instant) { connections.contact.heard(at: moment) }

    /// Gives up the connections that wait for the next leader.
    mutating func closeKeptConnections() { for slot in connections.keptSlots { connections.close(slot, .notServing) } }

    /// Lets a kept connection proceed.
    private mutating func release(_ slot: Int?) {
        guard let slot else { return }
        for request in connections.release(slot) { ping(request) }
        begin(slot)
    }

    /// Closes the connections of a session whose client has reconnected to another server.
    mutating func moved(_ session: SessionID) { forwarder.closeConnections(ofMoved: session, &connections) }

    /// Replaces the tree after the history was truncated, repaired or replaced. No watch reports the differences.
    mutating func replace(_ tree: DataTree) {
        closeKeptConnections()
        pipeline.drop(after: Zxid(rawValue: .min))
        withTree { $0 = tree }
        pipeline.restart(authenticator.options, now: now)
        reader.forgetTree()
    }

    /// Gives access to the tree for work other than transactions, such as snapshots or updating the configuration node.
    mutating func withTree<Result>(_ body: (inout DataTree) -> Result) -> Result {
        defer { connections.lastApplied = tree.lastProcessed }
        return pipeline.withTree(body)
    }

    /// Returns whether applying a transaction has caused a digest mismatch since the last call.
    mutating func takeDigestMismatch() -> Bool { exchange(&hasWrongDigest, with: false) }

    // MARK: Leading

    @inline(__always)
    mutating func nextProposal(if admits: (_ bytes: Int) -> Bool = { _ in true }) -> Proposal? {
        guard let proposal = pipeline.nextProposal(if: admits) else { return nil }
        if proposal.operation == .multi { announce(proposal) }
        return proposal
    }

    /// An observer learns only of committed transactions, and a server without a role has nobody to tell.
    private mutating func announce(_ proposal: Proposal) {
        if role.isPreparing || role == .follower { reader.announcer.proposed(proposal, &connections) }
    }

    /// Returns the body of a multi with a barrier in it, if the multi is an ``EarlyRelease`` that can have one.
    ///
    /// Within its lease, a leader has applied every committed transaction. Outside it, a successor may have committed
    /// more, so the release waits for its commit.
    private mutating func withBarrier(_ multi: ByteReader, of session: SessionID) -> [UInt8]? {
        guard let range = EarlyRelease.receiptDataRange(in: multi) else { return nil }
        wantsLease = true
        guard now <= pipeline.leadsThrough else { return nil }
        let barrier = pipeline.lastWriteInFlight(of: session) ?? pipeline.tree.lastProcessed
        return EarlyRelease.setting(barrier, at: range, in: multi)
    }

    mutating func dropInFlight(after zxid: Zxid) { pipeline.drop(after: zxid) }

    mutating func lastWriteInFlight(of session: SessionID) -> Zxid? { pipeline.lastWriteInFlight(of: session) }

    mutating func setEnsemble(_ view: EnsembleView) { pipeline.setEnsemble(view) }

    /// Proposes new members without a client's request. Returns `false` if they cannot be proposed now.
    mutating func propose(_ members: EnsembleConfiguration, at moment: Moment) -> Bool {
        advance(to: moment)
        return role == .leader && pipeline.propose(members)
    }

    /// Sets the end of the leader's lease, and answers the syncs that arrived before it.
    /// - Returns: the current time if a sync or an early release has arrived since the last call; otherwise `nil`.
    @discardableResult
    mutating func leads(through end: Instant, at moment: Moment) -> Instant? {
        if role == .leader, exchange(&pipeline.leadsThrough, with: end) != end {
            committed(through: tree.lastProcessed, at: moment)
        }
        return exchange(&wantsLease, with: false) ? now : nil
    }

    /// Turns a learner's forwarded write into a transaction, even if it is refused. The learner recognises the result
    /// by session and cxid.
    mutating func forwarded(
        _ request: ForwardedRequest, identities: [Identity], from place: SessionOwner, at moment: Moment
    ) {
        advance(to: moment)
        let (session, cxid) = (request.session, request.cxid)
        _ = sessions.touch(session, now: now)
        if request.operation == .createSession {
            sessions.create(forwarded: request, from: place, &connections, &pipeline)
        } else if request.operation == .closeSession {
            pipeline.closeSession(session, cxid: cxid)
        } else if let code = sessions.refusal(of: request, from: place, pipeline) {
            pipeline.refuse(code, session: session, cxid: cxid)
        } else if request.operation == .multi, let body = withBarrier(request.body.reader, of: session) {
            propose(ForwardedRequest(session: session, cxid: cxid, operation: .multi, body: body), identities)
        } else {
            propose(request, identities)
        }
    }

    @inline(__always)
    private mutating func propose(_ request: ForwardedRequest, _ identities: [Identity]) {
        guard let size = pipeline.propose(request, identities) else { return }
        filter.logOversize(size, of: "session \(request.session)", &connections)
    }

    /// See ``SessionTracker/revalidate(_:by:timeoutMilliseconds:purpose:_:_:)``.
    mutating func revalidate(
        _ session: SessionID, by place: SessionOwner, timeoutMilliseconds told: Int32,
        purpose: RevalidationRequest.Purpose = .reconnect, at moment: Moment
    ) -> Bool {
        advance(to: moment)
        return sessions.revalidate(
            session, by: place, timeoutMilliseconds: told, purpose: purpose, &connections, pipeline)
    }

    /// See ``SessionTracker/renew(_:purpose:now:_:)``.
    mutating func renew(_ session: SessionID, purpose: RevalidationRequest.Purpose, at moment: Moment) -> Bool {
        advance(to: moment)
        return sessions.renew(session, purpose: purpose, now: now, pipeline)
    }

    /// Keeps alive the sessions that a learner reports as active. A follower passes an observer's report on at once,
    /// because the observer has already delayed it.
    mutating func touched(_ touches: [SessionTouch], at moment: Moment) {
        advance(to: moment)
        for heard in touches where !sessions.touch(heard.session, now: now) {
            forwarder.touch(heard.session, timeoutMilliseconds: heard.timeoutMilliseconds, reportingBy: now)
        }
    }

    // MARK: Learning

    mutating func takeLeaderCalls() -> [LeaderCall] { forwarder.takeCalls() }
    mutating func takeTouches() -> [SessionTouch] { forwarder.takeTouches() }
    mutating func relay(_ call: LeaderCall, of link: UInt64) { forwarder.relay(call, of: link, &connections) }

    mutating func enqueue(_ proposal: Proposal) {
        if proposal.operation == .multi { announce(proposal) }
        pipeline.enqueue(proposal)
    }

    /// Completes the oldest forwarded sync. Transactions still in flight were proposed after it, so the reply does not
    /// wait for them.
    /// - Returns: the link id of the observer to notify, if an observer sent the sync.
    mutating func syncAnswered(at moment: Moment) -> UInt64? {
        advance(to: moment)
        defer { resumePaused() }
        let sync = forwarder.takeSync()
        if case .client(let request, let path) = sync { finish(sync: request, path) }
        return if case .observer(let observer) = sync { observer } else { nil }
    }

    /// Handles the leader's reply about whether a session is alive.
    /// - Returns: the observer's link id and the result to pass on, if an observer asked.
    @discardableResult
    mutating func revalidated(_ session: SessionID, isValid: Bool, at moment: Moment) -> (
        observer: UInt64, isValid: Bool
    )? {
        advance(to: moment)
        defer { resumePaused() }
        switch forwarder.takeQuestion(about: session) {
        case .join(let id): begin(sessions.revalidated(session, on: id, isValid: isValid, &connections, &pipeline))
        case .kept(let id): release(sessions.confirmed(session, keptOn: id, isValid: isValid, &connections))
        case .beforeLogin(let id): sessions.answerBeforeLogin(on: id, isExtended: isValid, &connections, &pipeline)
        // A ping's reply bypasses the reply order, because the leader may answer before earlier writes are committed.
        case .ping(let request) where isValid: if connections.isOpen(request) { connections.reply(to: request) }
        case .ping: connections.close(session: session, .sessionEnded(session))
        case .observer(let observer, let isHere): return (observer, isValid && isHere)
        case nil: break
        }
        return nil
    }

    // MARK: From bytes to requests

    /// Starts processing the requests of a connection whose session has just been established.
    private mutating func begin(_ slot: Int?) {
        guard let slot else { return }
        connections.resume(slot)
        process(slot)
    }

    private mutating func proceed(_ slot: Int) {
        process(slot)
        if connections.mayProceed(slot, under: load) { connections.resume(slot) }
    }

    /// Tries once to resume each paused connection.
    private mutating func resumePaused() {
        for _ in 0..<connections.pausedCount {
            if let slot = connections.resumeOldest(under: load) { process(slot) }
        }
    }

    /// Works through the frames that a connection has sent, as far as limits allow.
    private mutating func process(_ slot: Int) {
        defer {
            connections.endRun(slot)
            connections.closeIfFinished(slot)
        }
        while connections.mayProceed(slot, under: load)
            || !connections[slot].isReadingPaused && handshake.word(on: slot, connections) != nil
        {
            switch connections[slot].phase {
            case .established(let id), .loggingIn(let id):
                guard takeRequest(slot, id) || connections[slot].delay != .none else { return }
            case .fresh:
                guard let request = handshake.accept(on: slot, as: role, &connections) else { return }
                if request.session == .none {
                    sessions.create(request, on: slot, &connections, &pipeline, &forwarder)
                } else {
                    resumeSession(request, on: slot)
                }
            case .creating: return connections.pause(slot)
            case .command, .closing: return
            }
        }
        guard let session = connections.hold(slot, under: load) else { return }
        while let request = RequestIntake.nextHeldPing(on: slot, of: session, &connections) {
            guard !connections[slot].isKept else {
                holdOrAnswer(kept: request)
                continue
            }
            touch(session, timeoutMilliseconds: connections[slot].sessionTimeoutMilliseconds)
            if request.operation == .ping {
                dispatch(request, ByteReader([]))
            } else {
                connections.fail(request, .noNode)
            }
        }
    }

    /// A kept connection's ping waits for the leader. Its heartbeat is answered, because that reply says only that this
    /// server runs, and the client would otherwise open further connections to find that out.
    private mutating func holdOrAnswer(kept request: Request) {
        guard request.operation != .ping else { return connections.keep(request) }
        connections.reply(to: request, .noNode, zxid: Zxid(rawValue: -1))
    }

    private mutating func resumeSession(_ request: ConnectRequest, on slot: Int) {
        switch authenticator.takeover(by: slot, announcesNoLogin: request.announcesNoLogin, &connections) {
        case .now: sessions.reattach(request, on: slot, &connections, &pipeline, &forwarder)
        case .afterLogin: sessions.extendBeforeLogin(request, on: slot, &connections, &pipeline, &forwarder)
        case .never: break
        }
    }

    /// Processes the connection's next request. Returns `false` if none could be taken.
    private mutating func takeRequest(_ slot: Int, _ session: SessionID) -> Bool {
        guard let (request, body, bytes) = RequestIntake.next(on: slot, of: session, in: pipeline.tree, &connections)
        else { return false }
        if request.operation != .auth, request.operation != .sasl, connections[slot].credentials.isAdmitted,
            connections.isTouchDue(slot, isLearning: role.isLearning)
        {
            touch(session, timeoutMilliseconds: connections[slot].sessionTimeoutMilliseconds)
        }
        if filter.passes(request, bytes: bytes, as: role, &connections, &authenticator) { dispatch(request, body) }
        return true
    }

    private mutating func touch(_ session: SessionID, timeoutMilliseconds: Int32) {
        guard !sessions.touch(session, now: now) else { return }
        let deadline = now.advanced(byMilliseconds: options.touchReportMilliseconds)
        forwarder.touch(session, timeoutMilliseconds: timeoutMilliseconds, reportingBy: deadline)
    }

    private mutating func dispatch(_ request: Request, _ body: ByteReader) {
        switch request.operation {
        case .auth: return authenticator.authenticate(request, body, &connections)
        case .sasl:
            authenticator.answerSASL(request, body, &connections)
            return sessions.reattachAfterLogin(on: request.slot, &connections, &pipeline, &forwarder)
        case .sync: if case .sync(let path)? = request.decode(body) { return sync(request, path, body) }
        // During a local session's upgrade the ping waits like a read, because the leader does not know the session
        // yet.
        case .ping where role.asksAboutSessions && !sessions.local.isUpgrading(request.session): return ping(request)
        case .deleteContainer:
            return role.isLearning ? connections.refuse(request, .badArguments) : write(request, body)
        case let operation where operation.isWrite:
            if options.access.openNodes != .allow, authenticator.refusesOpenNode(request, body, &connections) { return }
            if !sessions.local.contains(request.session)
                || sessions.admitsLocalWrite(request, body, &connections, &pipeline, &forwarder)
            {
                return write(request, body)
            }
        default: break
        }
        let isUrgentPing = request.operation == .ping && role == .standalone
        if !connections.defers(request, body, isUrgentPing: isUrgentPing) { read(request, body) }
    }

    /// Answers a request that needs no transaction. The connection's earlier writes have been answered.
    private mutating func read(_ request: Request, _ body: ByteReader) {
        metrics.reads.record(from: request.received, to: now)
        if pipeline.preparer.isClosing(request.session) { return connections.fail(request, .sessionExpired) }
        if request.operation == .ping { return ping(request) }
        if request.operation.isWrite { return sessions.answerLocally(request, body, &connections) }
        reader.read(request, body, in: pipeline.tree, &connections)
    }

    private mutating func ping(_ request: Request) {
        guard role.asksAboutSessions, !sessions.local.contains(request.session) else {
            return connections.reply(to: request)
        }
        let timeout = connections[request.slot].sessionTimeoutMilliseconds
        forwarder.ask(.ping(request), about: request.session, timeoutMilliseconds: timeout, purpose: .ping)
    }

    private mutating func write(_ request: Request, _ body: ByteReader) {
        let identities = connections[request.slot].credentials.identities
        if role.isLearning {
            guard forwarder.forward(request, body, identities) else {
                return connections.refuse(request, .marshallingError)
            }
        } else if request.operation == .multi, let release = withBarrier(body, of: request.session) {
            propose(request, ByteReader(release), identities)
        } else {
            propose(request, body, identities)
        }
        connections.beginWrite(request)
        if options.access.audits { authenticator.audit.began(request.decode(body), on: connections[request.slot]) }
    }

    @inline(__always)
    private mutating func propose(_ request: Request, _ body: ByteReader, _ identities: [Identity]) {
        guard let size = pipeline.propose(request, body, identities) else { return }
        filter.logOversize(size, of: connections[request.slot].peer, &connections)
    }

    private mutating func sync(_ request: Request, _ path: NodePath, _ body: ByteReader) {
        if role.isLearning {
            forwarder.forward(sync: request, path, body, connections[request.slot].credentials.identities)
        } else {
            wantsLease = true
            guard pipeline.delays(sync: request, path) else {
                return connections.reply(to: request) { $0.writePath(path) }
            }
        }
        connections.beginWrite(request)
    }

    // MARK: From commits to replies

    /// Applies and answers everything up to a zxid, in order.
    mutating func committed(through zxid: Zxid, at moment: Moment) {
        advance(to: moment)
        defer {
            if !reader.announcer.isEmpty { reader.announcer.applied(&connections) }
            resumePaused()
        }
        let before = connections.budget.total
        while pipeline.isDue(committed: zxid) {
            connections.budget.answeredQueued()
            // Only a standalone server needs this limit, because in an ensemble the commits already arrive in bounded
            // steps.
            if connections.budget.hasSpentTurn(since: before), role == .standalone { return unapplied = zxid }
            switch pipeline.takeWaiter() {
            case .write(let write): apply(pipeline.takeTransaction(), for: write)
            case .sync(let request, let path): finish(sync: request, path)
            case .handshake(let id): apply(pipeline.takeTransaction(), for: nil, handshake: id)
            case .noClient:
                let proposal = pipeline.takeTransaction()
                apply(proposal, for: forwarder.takeWrite(for: proposal))
            }
        }
    }

    private mutating func apply(_ proposal: Proposal, for write: PendingWrite?, handshake: ConnectionID? = nil) {
        let (header, operation) = (proposal.header, proposal.operation)
        let (session, closes) = (header.session, operation == .closeSession)
        connections.budget.spend(TurnBudget.transaction + proposal.byteCount * TurnBudget.copiedByte)
        if closes, options.access.audits {
            authenticator.audit.removed(ephemerals: tree.ephemerals(of: session), of: session)
        }
        pipeline.apply(proposal, recordsEvents: !connections.watches.isEmpty, recordsStats: write != nil)
        connections.lastApplied = tree.lastProcessed
        metrics.applied(header, digest: pipeline.tree.digest, as: role, at: pipeline.preparer.wall)
        if let wrong = pipeline.effects.digestMismatch {
            (hasWrongDigest, metrics.digestMismatches) = (true, metrics.digestMismatches + 1)
            connections.log(
                .error, "zxid \(wrong.zxid): digest mismatch: found \(wrong.found), expected \(wrong.expected)")
        }
        if pipeline.effects.isRecording { reader.notify(of: pipeline.effects.effects, at: proposal.zxid, &connections) }
        if let write { finish(write, with: proposal) }
        if closes || write?.request.operation == .closeSession { connections.close(ended: session) }
        if closes {
            sessions.closed(session)
            forwarder.forget(session)
        } else if operation == .createSession, let timeout = tree.sessions[session] {
            begin(sessions.created(session, timeoutMilliseconds: timeout, for: handshake, &connections))
        }
    }

    private mutating func finish(_ write: PendingWrite, with proposal: Proposal) {
        let request = write.request
        defer { sessions.answered(request, &connections) }
        if options.access.audits {
            authenticator.audit.ended(on: request.connection, with: proposal.transaction.change)
        }
        guard connections.endWrite(request) else { return }
        // The leader believes that the session is on another server, and only a reconnect corrects that
        // (ZOOKEEPER-710).
        if proposal.failure == .sessionMoved { return connections.close(request.slot, .sessionMoved(request.session)) }
        metrics.updates.record(from: request.received, to: now)
        write.reply(with: proposal, stats: pipeline.effects.partStats, &connections)
        if request.operation != .closeSession { readDeferred(request.slot) }
    }

    private mutating func finish(sync request: Request, _ path: NodePath) {
        connections.budget.answeredQueued()
        // A sync without a session follows a touch before a login, and its client waits for a connect response.
        if request.session == .none {
            return sessions.answerBeforeLogin(on: request.connection, isExtended: true, &connections, &pipeline)
        }
        guard connections.endWrite(request) else { return }
        connections.reply(to: request) { $0.writePath(path) }
        readDeferred(request.slot)
    }

    private mutating func readDeferred(_ slot: Int) {
        while let (request, body) = connections.nextDeferredRead(slot) { read(request, ByteReader(body)) }
        connections.closeIfFinished(slot)
    }
}
