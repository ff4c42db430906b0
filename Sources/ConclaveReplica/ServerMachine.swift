import ConclaveConsensus
import ConclaveCore
import ConclaveTree
import ConclaveWire

/// One server as one machine: connections, sessions, request pipeline, tree and watches.
///
/// Whoever drives the server hands in what happened and when, sends the output of ``takeFlushable()`` and performs ``takeActions()``.
/// ``ReplicaMachine``, of which this is the client side, takes the proposals, and decides what is committed and which ``role`` the
/// server has. Nothing is applied, answered or shown to a reader before it is committed.
package struct ServerMachine: Sendable {
    /// Bytes waiting for one connection above which no more of its requests are processed.
    static let outputHighWaterBytes = 1 << 20

    package internal(set) var options: ServerOptions
    package internal(set) var tree: DataTree
    package internal(set) var watches: WatchTable
    package internal(set) var statistics = ServerStatistics()
    package var metrics = ServerMetrics()

    package internal(set) var role = ServingRole.standalone
    /// The states between which clients were served, or are: what was applied when that began, and when it last ended.
    package internal(set) var servedFrom = Zxid.zero
    package internal(set) var servedThrough = Zxid.zero
    var learner = LearnerState()
    /// The sessions that only this server knows.
    var local: LocalSessions
    /// At a leader: where each session is connected, once it has written.
    var places: [SessionID: SessionPlace] = [:]
    /// No other server has begun to lead before this moment: syncs that came later wait.
    var leadsThrough = Instant.distantFuture
    /// Clients have asked for a sync since the leader last looked.
    var hasNewSyncs = false
    /// Without a leader: until when clients that connect wait for one, instead of being turned away.
    var expectsLeaderUntil: Instant?
    var expiry: SessionExpiry
    var preparer: Preparer
    var childLists: ChildListCache
    var slots: [ClientConnection] = []
    var slotIndex: [ConnectionID: Int] = [:]
    /// Where the last answer went: those of one connection come in runs.
    var answeredSlot = 0
    var freeSlots: [Int] = []
    var connectionSerial: UInt64 = 0
    var connectionOfSession: [SessionID: ConnectionID] = [:]
    var sessionIDs: SessionIDGenerator
    var inFlight = RingBuffer<InFlight>()
    var proposals: [Proposal] = []
    var actions: [ServerAction] = []
    var dirty: [ConnectionID] = []
    var pausedConnections = RingBuffer<ConnectionID>()
    var freshConnections = 0
    var effects = TreeEffects()
    var notifications = WatchNotifications()
    var nextContainerCheck: Instant
    var throttle: ConnectionThrottle
    package internal(set) var budget: TurnBudget
    /// Of a server that stands alone: what is on its disk and has to wait for the next turn to be applied.
    var uncommitted: Zxid?
    /// When the next request that is too long may be named in the log.
    var nextOversizeNote = Instant.start
    var accessNotes = AccessNotes()
    var kerberosTokens: [(connection: ConnectionID, token: [UInt8])] = []
    var audit = AuditTrail()
    /// A transaction has led to another digest than it foresaw, and nobody has taken notice yet.
    var hasWrongDigest = false
    var now: Instant
    var wall: WallTime
    /// Words that the driver answers; anything else in their place is the length of a frame.
    let commandWords: Set<String>

    /// Takes over a tree that recovery has built.
    package init(
        options: ServerOptions, tree: DataTree, commandWords: Set<String>, at moment: Moment
    ) {
        self.options = options
        self.tree = tree
        self.commandWords = commandWords
        (now, wall) = (moment.now, moment.wall)
        servedFrom = tree.lastProcessed
        childLists = ChildListCache(limitBytes: options.childListCacheBytes)
        budget = TurnBudget(nanoseconds: options.turnNanoseconds)
        watches = WatchTable(budget: options.watchBudget)
        expiry = SessionExpiry(tickMilliseconds: options.tickMilliseconds)
        local = LocalSessions(tickMilliseconds: options.tickMilliseconds)
        preparer = Preparer(options: options, lastZxid: tree.lastProcessed, digest: tree.digest)
        throttle = ConnectionThrottle(options.connectionThrottle, seed: options.hashSeed, now: now)
        sessionIDs = SessionIDGenerator(serverID: options.serverID, startMilliseconds: wall.milliseconds)
        nextContainerCheck = now.advanced(byMilliseconds: options.containerCheckMilliseconds)
        for (session, timeout) in tree.sessions.sorted(by: { $0.key < $1.key }) {
            expiry.add(session, timeoutMilliseconds: Int64(timeout), now: now)
        }
        for session in tree.ownersWithoutSession() { proposeCloseSession(session) }
    }

    // MARK: Events

    /// A client has connected. `peer` is address and port as text.
    package mutating func connectionOpened(
        peer: String, peerAddress: String, at moment: Moment
    ) -> ConnectionID {
        advance(to: moment)
        connectionSerial += 1
        let id = ConnectionID(rawValue: connectionSerial)
        let connection = ClientConnection(
            id: id, peer: peer, peerAddress: peerAddress, at: moment, options: options)
        if let slot = freeSlots.popLast() {
            slots[slot] = connection
            slotIndex[id] = slot
        } else {
            slotIndex[id] = slots.count
            slots.append(connection)
        }
        freshConnections += 1
        statistics.connections += 1
        return id
    }

    package mutating func received(_ bytes: Span<UInt8>, on id: ConnectionID, at moment: Moment) {
        advance(to: moment)
        guard let slot = slotIndex[id], slots[slot].phase != .closing else { return }
        metrics.receivedBytes &+= bytes.count
        slots[slot].decoder.append(bytes)
        process(slot)
    }

    /// The connection is gone, whoever ended it. Its session lives on until it expires.
    package mutating func connectionClosed(_ id: ConnectionID, at moment: Moment) {
        advance(to: moment)
        guard let slot = slotIndex.removeValue(forKey: id) else { return }
        if case .fresh = slots[slot].phase { freshConnections -= 1 }
        if let session = slots[slot].session, connectionOfSession[session] == id { connectionOfSession[session] = nil }
        watches.removeAll(of: id.rawValue)
        // A fresh value lets go of the buffers.
        slots[slot] = ClientConnection(
            id: ConnectionID(rawValue: 0), peer: "", peerAddress: "", at: moment, options: options)
        slots[slot].phase = .closing
        freeSlots.append(slot)
        statistics.connections -= 1
    }

    /// Time has passed. To be called at least at ``nextDeadline``; more often does no harm.
    package mutating func tick(at moment: Moment) {
        advance(to: moment)
        beginTurn()
        if role.isPreparing { endSessions() }
        if let end = expectsLeaderUntil, end <= now { receiveWaitingClients() }
        // Also when nobody is left: who has gone is still filed.
        if let end = local.nextDeadline, end <= now { endLocalSessions() }
        if freshConnections > 0 { closeLateConnections() }
    }

    private mutating func endSessions() {
        for session in expiry.expire(now: now) where !preparer.isClosing(session) {
            statistics.sessionsExpired += 1
            note(.info, "session \(session) expired", .sessionExpired)
            proposeCloseSession(session)
        }
        if now >= nextContainerCheck { removeExpiredNodes() }
    }

    /// Ends a session as if its time-out had passed.
    /// - Returns: `false` if there is no such session, `nil` if another server decides about it.
    package mutating func expire(_ session: SessionID, at moment: Moment) -> Bool? {
        advance(to: moment)
        if local.contains(session) {
            endLocalSession(session)
            return true
        }
        guard role.isPreparing else { return nil }
        guard tree.sessions[session] != nil else { return false }
        if !preparer.isClosing(session) { proposeCloseSession(session) }
        return true
    }

    /// The output of a connection has been sent on; go on with what it asked for.
    package mutating func outputDrained(_ id: ConnectionID, at moment: Moment) {
        advance(to: moment)
        guard let slot = slotIndex[id] else { return }
        process(slot)
        if slots[slot].isReadingPaused, canProcess(slot) { resumeReading(slot) }
    }

    /// When ``tick(at:)`` has something to do next.
    package var nextDeadline: Instant {
        if budget.needsTurn { return now }
        var deadline = expectsLeaderUntil ?? .distantFuture
        if role.isPreparing { deadline = min(deadline, nextContainerCheck, expiry.nextDeadline ?? .distantFuture) }
        // Nobody can reach a server that does not serve, so nobody's time runs.
        if role != .none, let end = local.nextDeadline { deadline = min(deadline, end) }
        // On whole seconds, so that the deadline does not move with every event.
        if freshConnections > 0 {
            deadline = min(deadline, Instant(milliseconds: (now.milliseconds / 1000 + 1) * 1000))
        }
        return deadline
    }

    // MARK: Output

    /// Transactions to be logged, in order, since the last call.
    package mutating func takeProposals() -> [Proposal] {
        guard !proposals.isEmpty else { return [] }
        defer { proposals.removeAll(keepingCapacity: true) }
        return proposals
    }

    /// The same, as far as they fit into a window.
    mutating func takeProposals(within window: inout SendWindow, now: Instant) -> [Proposal] {
        var count = 0
        while count < proposals.count, window.admits(proposals[count].body.count, now: now) { count += 1 }
        guard count < proposals.count else { return takeProposals() }
        defer { proposals.removeFirst(count) }
        return Array(proposals[..<count])
    }

    var hasProposals: Bool { !proposals.isEmpty }

    package mutating func takeActions() -> [ServerAction] {
        guard !actions.isEmpty else { return [] }
        defer { actions.removeAll(keepingCapacity: true) }
        return actions
    }

    /// Connections with output that has not been taken, in the order in which they got it.
    package mutating func takeFlushable() -> [ConnectionID] {
        guard !dirty.isEmpty else { return [] }
        for id in dirty { if let slot = slotIndex[id] { slots[slot].isDirty = false } }
        defer { dirty.removeAll(keepingCapacity: true) }
        return dirty
    }

    /// Hands over what is to be sent on a connection; nothing for one that is gone.
    package mutating func takeOutput(of id: ConnectionID, _ send: (Span<UInt8>) -> Void) {
        guard let slot = slotIndex[id], slots[slot].output.count > 0 else { return }
        do {
            let bytes = slots[slot].output.bytes
            send(bytes.span)
        }
        // Small buffers are used again; large ones would stay with connections that need them once.
        let keepsMemory = slots[slot].output.bytes.capacity <= 1 << 16
        slots[slot].output.bytes.removeAll(keepingCapacity: keepsMemory)
    }

    /// Hands over the bytes themselves if they are so many that a copy would be felt; `nil` if they are few.
    package mutating func takeLargeOutput(of id: ConnectionID) -> [UInt8]? {
        guard let slot = slotIndex[id], slots[slot].output.count >= Self.largeOutputBytes else { return nil }
        var bytes: [UInt8] = []
        swap(&slots[slot].output.bytes, &bytes)
        return bytes
    }

    private static let largeOutputBytes = 1 << 16

    /// Answers a four-letter word and closes the connection.
    package mutating func answer(_ text: String, to id: ConnectionID) {
        guard let slot = slotIndex[id] else { return }
        slots[slot].output.writeRaw(text.utf8)
        markDirty(slot)
        close(slot, .commandAnswered)
    }

    // MARK: Helpers

    mutating func advance(to moment: Moment) {
        now = max(now, moment.now)
        wall = moment.wall
    }

    mutating func note(_ level: EventLevel, _ message: String, _ kind: ServerEvent.Kind = .other) {
        actions.append(.note(ServerEvent(level, message, kind)))
    }

    mutating func markDirty(_ slot: Int) {
        guard !slots[slot].isDirty else { return }
        slots[slot].isDirty = true
        dirty.append(slots[slot].id)
    }

    /// Lets the output go out and then the connection; whatever else arrives on it is dropped.
    mutating func close(_ slot: Int, _ reason: DropReason) {
        guard slots[slot].phase != .closing else { return }
        let id = slots[slot].id
        if case .fresh = slots[slot].phase { freshConnections -= 1 }
        if let session = slots[slot].session, connectionOfSession[session] == id { connectionOfSession[session] = nil }
        slots[slot].phase = .closing
        watches.removeAll(of: id.rawValue)
        metrics.dropped(reason)
        actions.append(.close(id, reason))
    }

    private mutating func closeLateConnections() {
        for slot in slots.indices {
            guard case .fresh(let deadline) = slots[slot].phase, deadline <= now else { continue }
            close(slot, .noSessionInTime)
        }
    }

    private mutating func removeExpiredNodes() {
        nextContainerCheck = now.advanced(byMilliseconds: options.containerCheckMilliseconds)
        let candidates = tree.expiredNodes(
            now: wall, neverUsedMilliseconds: options.containerNeverUsedMilliseconds,
            limit: options.containerDeletesPerMinute)
        for path in candidates {
            guard let transaction = preparer.prepareDeleteContainer(path, tree: tree, wall: wall) else { continue }
            propose(transaction, for: .server)
        }
    }
}

/// What `srvr` and `mntr` tell about the server.
package struct ServerStatistics: Sendable {
    package var received: Int64 = 0
    package var sent: Int64 = 0
    package var connections = 0
    package var sessionsExpired: Int64 = 0
    package var authenticationFailures: Int64 = 0
    package var digestMismatches: Int64 = 0
    package var latency = LatencyStatistics()
    package var lastResponseBytes = -1
    package var smallestResponseBytes = -1
    package var largestResponseBytes = -1

    /// What `srst` sets back.
    package mutating func reset() {
        received = 0
        sent = 0
        latency = LatencyStatistics()
    }
}
