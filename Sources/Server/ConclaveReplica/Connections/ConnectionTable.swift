import ConclaveConsensus
import ConclaveCore
import ConclaveTree
import ConclaveWire

/// The client connections, with their input, ordered replies, watches and back-pressure.
///
/// An open connection has a *slot*, a fixed array index, so that requests need no dictionary lookup.
struct ConnectionTable: Sendable {
    /// An output buffer of this size is handed to the driver or freed, instead of being reused.
    private static let largeOutputBytes = 1 << 16

    /// The time of the event that is being handled.
    var now: Instant
    /// The zxid of the last applied transaction, which reply headers carry.
    var lastApplied: Zxid
    var statistics = ServerStatistics()
    var budget: TurnBudget
    /// The clients' watches. A watcher's id is the raw value of its connection id.
    var watches: WatchTable
    var contact = LeaderContact()

    private let options: ServerOptions
    private var slots: [ClientConnection] = []
    private var slotOfID: [ConnectionID: Int] = [:]
    private var slotOfSession: [SessionID: Int] = [:]
    private var freeSlots: [Int] = []
    private var freshCount = 0
    private var logins = PendingLogins()
    private var kept: [Int: KeptConnection] = [:]
    private var pingsDue = Instant.distantFuture
    private var paused = RingBuffer<ConnectionID>()
    private var dirty: [(slot: Int, id: ConnectionID)] = []
    private var urgent: ConnectionID?
    private var actions: [ServerAction] = []

    init(_ options: ServerOptions, lastApplied: Zxid, now: Instant) {
        self.options = options
        self.lastApplied = lastApplied
        self.now = now
        budget = TurnBudget(nanoseconds: options.turnNanoseconds)
        watches = WatchTable(budget: options.watchBudget)
    }

    // MARK: Lookup

    subscript(slot: Int) -> ClientConnection { @inline(__always) _read { yield slots[slot] } }

    subscript(credentials slot: Int) -> Credentials {
        get { slots[slot].credentials }
        set { slots[slot].credentials = newValue }
    }

    func slot(of id: ConnectionID) -> Int? { slotOfID[id] }

    /// Returns the slot of the connection on which a session is established.
    func slot(of session: SessionID) -> Int? { slotOfSession[session] }

    /// The slots of all connections, oldest first.
    var openSlots: [Int] { slotOfID.sorted { $0.key < $1.key }.map(\.value) }

    /// The sessions that are connected to this server, in no particular order.
    var sessions: some Collection<SessionID> { slotOfSession.keys }

    /// Whether a request's connection still wants the reply.
    func isOpen(_ request: Request) -> Bool {
        slots[request.slot].id == request.connection && !slots[request.slot].isClosing
    }

    // MARK: Opening and closing

    mutating func open(peer: String, address: String, at wall: WallTime) -> ConnectionID {
        statistics.openedConnections += 1
        statistics.connections += 1
        freshCount += 1
        let connection = ClientConnection(
            id: ConnectionID(rawValue: UInt64(statistics.openedConnections)), peer: peer, peerAddress: address,
            established: wall,
            phase: .fresh(deadline: now.advanced(byMilliseconds: options.sessionlessTimeoutMilliseconds)),
            decoder: FrameDecoder(maximumBytes: options.sizes.frameBytes),
            credentials: Credentials(address: address, options.access))
        let slot = freeSlots.popLast() ?? slots.count
        if slot == slots.count { slots.append(connection) } else { slots[slot] = connection }
        slotOfID[connection.id] = slot
        return connection.id
    }

    /// Closes a connection after flushing its output. Further input is dropped.
    mutating func close(_ slot: Int, _ reason: DropReason) {
        guard !slots[slot].isClosing else { return }
        enter(.closing, slot)
        statistics.dropped(reason)
        actions.append(.close(slots[slot].id, reason))
    }

    mutating func close(session: SessionID, _ reason: DropReason) {
        if let slot = slotOfSession[session] { close(slot, reason) }
    }

    /// Closes the connection of a session that has ended, and those that were told that it is alive and are logging in.
    mutating func close(ended session: SessionID) {
        close(session: session, .sessionEnded(session))
        for slot in logins.slots(resuming: session) { close(slot, .sessionEnded(session)) }
    }

    /// Handles the end of a connection's input. The requests that have arrived are still performed and answered.
    mutating func endInput(_ slot: Int) {
        (slots[slot].hasInputEnded, slots[slot].isAbandoned) = (true, true)
        closeIfFinished(slot)
    }

    /// Closes a connection whose client sends no more, once all of its requests are answered.
    @inline(__always)
    mutating func closeIfFinished(_ slot: Int) {
        if slots[slot].hasInputEnded, slots[slot].isFinished { close(slot, .clientFinished) }
    }

    /// Closes all connections that have a session or are waiting for one.
    mutating func closeSessions(_ reason: DropReason) {
        for slot in slots.indices where slots[slot].session != nil { close(slot, reason) }
    }

    /// When to call ``takeLatePings()``, ``closeUnvouched()`` or ``closeSilent()``. The last is due on whole seconds,
    /// so that the deadline does not move with every event.
    var nextDeadline: Instant {
        let due = min(pingsDue, contact.deadline)
        guard freshCount > 0 || !logins.isEmpty else { return due }
        return min(due, Instant(milliseconds: (now.milliseconds / 1000 + 1) * 1000))
    }

    /// Closes the connections that have not sent a connect request, or completed a required login, in time.
    mutating func closeSilent() {
        if !logins.isEmpty { for slot in logins.slots(lateAt: now) { close(slot, .noLoginInTime) } }
        guard freshCount > 0 else { return }
        for slot in slots.indices {
            if case .fresh(let deadline) = slots[slot].phase, deadline <= now { close(slot, .noSessionInTime) }
        }
    }

    /// Closes the connections whose sessions the leader may be about to expire; see ``LeaderContact``.
    mutating func closeUnvouched() {
        guard now >= contact.deadline else { return }
        contact.removeAll()
        for slot in slots.indices {
            guard case .established = slots[slot].phase else { continue }
            let timeout = slots[slot].sessionTimeoutMilliseconds
            if now >= contact.end(of: timeout) {
                close(slot, .notServing)
            } else {
                contact.add(timeoutMilliseconds: timeout)
            }
        }
    }

    /// Frees the slot of a connection whose socket has closed.
    mutating func remove(_ id: ConnectionID) {
        guard let slot = slotOfID.removeValue(forKey: id) else { return }
        if !slots[slot].isClosing { statistics.lostConnections += 1 }
        statistics.unanswered -= slots[slot].order.outstanding
        enter(.closing, slot)
        // Overwrite the slot to release the connection's buffers.
        slots[slot] = ClientConnection(
            id: ConnectionID(rawValue: 0), peer: "", peerAddress: "", established: WallTime(milliseconds: 0),
            phase: .closing, decoder: FrameDecoder(), credentials: Credentials(address: "", options.access))
        freeSlots.append(slot)
        statistics.connections -= 1
    }

    private mutating func enter(_ phase: ClientConnection.Phase, _ slot: Int) {
        if case .fresh = slots[slot].phase { freshCount -= 1 }
        if case .creating = slots[slot].phase { statistics.unanswered -= 1 }
        if let session = slots[slot].session, slotOfSession[session] == slot { slotOfSession[session] = nil }
        slots[slot].phase = phase
        switch phase {
        case .fresh: freshCount += 1
        case .creating: statistics.unanswered += 1
        case .established(let session): slotOfSession[session] = slot
        case .command, .loggingIn: break
        case .closing:
            watches.removeAll(of: slots[slot].id.rawValue)
            logins.end(slot)
            if slots[slot].isKept { kept[slot] = nil }
        }
    }

    // MARK: Elections

    /// The slots of the connections that wait for the next leader, sorted.
    var keptSlots: [Int] { kept.keys.sorted() }

    /// Suspends the connections that may outlast this server's role, and closes all others that have a session.
    ///
    /// A connection that the last leader has not confirmed is closed too. Its client may have moved before this server
    /// joined that leader.
    mutating func keepSessions(unanswered pings: [Request]) {
        for slot in slots.indices where slots[slot].session != nil {
            guard slots[slot].mayBeKept else {
                close(slot, .notServing)
                continue
            }
            (slots[slot].delay, kept[slot]) = (.untilConfirmed, KeptConnection())
        }
        for ping in pings where isOpen(ping) { keep(ping) }
    }

    mutating func keep(_ ping: Request) { kept[ping.slot]?.pings.append(ping) }

    /// Sends a kept connection the events that it has missed, and lets it proceed.
    /// - Returns: its unanswered pings.
    mutating func release(_ slot: Int) -> [Request] {
        guard let held = kept.removeValue(forKey: slot) else { return [] }
        (slots[slot].delay, slots[slot].touchedUntil) = (.none, now)
        slots[slot].output.writeRaw(held.events.bytes)
        markDirty(slot)
        return held.pings
    }

    // MARK: Handshakes

    mutating func abandon(_ slot: Int) { slots[slot].isAbandoned = true }

    /// Asks the driver to answer a four-letter word, and stops reading from the connection.
    mutating func takeCommand(_ word: String, _ slot: Int) {
        enter(.command, slot)
        setReading(false, slot)
        count(.error, slot)
        actions.append(.command(word, slots[slot].id))
    }

    mutating func answerCommand(_ text: String, _ slot: Int) {
        slots[slot].output.writeRaw(text.utf8)
        markDirty(slot)
        close(slot, .commandAnswered)
    }

    /// Decodes the connect request. Returns `nil` if it is incomplete, or if it is malformed, which also closes the
    /// connection.
    mutating func takeConnectRequest(_ slot: Int) -> ConnectRequest? {
        do {
            guard let range = try slots[slot].decoder.nextFrame() else { return nil }
            var reader = ByteReader(slots[slot].decoder.buffer, in: range)
            let request = try ConnectRequest(from: &reader)
            statistics.connectRequests += 1
            if request.session != .none { statistics.returningSessions += 1 }
            count(.createSession, slot)
            slots[slot].handshakeHasReadOnly = request.readOnly != nil
            return request
        } catch {
            close(slot, error is FramingError ? .badFrame("\(error)") : .badRequest("connect request: \(error)"))
            return nil
        }
    }

    /// Suspends the connection's requests until its session is established or refused.
    mutating func awaitSession(_ session: SessionID, timeoutMilliseconds: Int32, _ slot: Int) {
        enter(.creating(session), slot)
        setTimeout(timeoutMilliseconds, slot)
    }

    /// Sends the connect response, but leaves the session with its current connection. The session's timeout must have
    /// been restarted.
    mutating func awaitLogin(_ session: SessionID, timeoutMilliseconds: Int32, isReadOnly: Bool, _ slot: Int) {
        enter(.loggingIn(session), slot)
        setTimeout(timeoutMilliseconds, slot)
        logins.resumed(session, timeoutMilliseconds: timeoutMilliseconds, slot)
        respond(with: session, isReadOnly: isReadOnly, slot)
    }

    /// Cancels the login deadline of a connection that has authenticated, unless it still has to get its session.
    mutating func admitted(_ slot: Int) { if logins[slot]?.resumed == nil { logins.end(slot) } }

    /// Closes the session's previous connection, and sends the connect response unless the client has it already.
    mutating func establish(_ session: SessionID, timeoutMilliseconds: Int32, isReadOnly: Bool, _ slot: Int) {
        let told = logins.isEmpty ? nil : logins[slot]?.resumed?.timeoutMilliseconds
        logins.end(slot)
        if let told, told > timeoutMilliseconds {
            return close(slot, .timeoutLowered(session, milliseconds: timeoutMilliseconds))
        }
        close(session: session, .sessionMoved(session))
        enter(.established(session), slot)
        contact.add(timeoutMilliseconds: timeoutMilliseconds)
        setTimeout(timeoutMilliseconds, slot)
        if told == nil { respond(with: session, isReadOnly: isReadOnly, slot) }
    }

    /// Tells the client that its session is gone. A client that has had its connect response learns that from the next.
    mutating func deny(_ session: SessionID, isReadOnly: Bool, _ slot: Int) {
        if logins[slot]?.resumed == nil {
            respond(.sessionGone(readOnly: slots[slot].handshakeHasReadOnly ? isReadOnly : nil), slot)
        }
        close(slot, .unknownSession(session))
    }

    /// Sets the session timeout, and the deadline of a required login.
    private mutating func setTimeout(_ milliseconds: Int32, _ slot: Int) {
        slots[slot].sessionTimeoutMilliseconds = milliseconds
        guard !slots[slot].credentials.isAdmitted else { return }
        logins.begin(slot, deadline: now.advanced(byMilliseconds: Int64(milliseconds) + options.extraLoginMilliseconds))
    }

    private mutating func respond(with session: SessionID, isReadOnly: Bool, _ slot: Int) {
        let response = ConnectResponse(
            timeoutMilliseconds: slots[slot].sessionTimeoutMilliseconds, session: session,
            password: SessionPassword.make(for: session), readOnly: slots[slot].handshakeHasReadOnly ? isReadOnly : nil)
        respond(response, slot)
    }

    private mutating func respond(_ response: ConnectResponse, _ slot: Int) {
        slots[slot].output.writeConnectFrame(response)
        sent(slot)
    }

    // MARK: Requests

    mutating func receive(_ bytes: Span<UInt8>, _ slot: Int) {
        statistics.receivedBytes &+= bytes.count
        slots[slot].decoder.append(bytes)
        slots[slot].pings.received(byteCount: bytes.count)
    }

    /// Returns the next frame's range in the input buffer, and its length. For an oversized frame only the request
    /// header is kept, so that the client can get an error reply.
    @inline(__always)
    mutating func nextFrame(_ slot: Int) -> (range: Range<Int>, bytes: Int)? {
        do {
            return try slots[slot].decoder.nextFrame().map { ($0, $0.count) }
        } catch {
            guard case .tooLong(let length) = error, Int(length) <= Limits.passedOver.value else {
                close(slot, .badFrame("\(error)"))
                return nil
            }
            return slots[slot].decoder.skipFrame(keeping: RequestHeader.byteCount).map { ($0, Int(length)) }
        }
    }

    @inline(__always)
    mutating func count(_ operation: OperationCode, _ slot: Int) {
        statistics.received += 1
        slots[slot].statistics.count(operation)
    }

    mutating func noteXid(of request: Request) { slots[request.slot].statistics.lastXid = Int64(request.xid) }

    /// Whether a request now would move the session's expiry into a later bucket.
    ///
    /// A touch is due every millisecond on a learner, because its leader's buckets begin at other moments than its own,
    /// and may have another width.
    @inline(__always)
    mutating func isTouchDue(_ slot: Int, isLearning: Bool = false) -> Bool {
        guard now >= slots[slot].touchedUntil else { return false }
        slots[slot].touchedUntil = SessionExpiry.nextUsefulTouch(
            after: now, timeoutMilliseconds: Int64(slots[slot].sessionTimeoutMilliseconds),
            bucketMilliseconds: isLearning ? 1 : options.expiryBucketMilliseconds)
        return true
    }

    mutating func forgetTouch(_ slot: Int) { slots[slot].touchedUntil = now }

    // MARK: The order of replies

    /// Registers a write or sync, so that the connection's later requests wait for its reply.
    mutating func beginWrite(_ request: Request) {
        slots[request.slot].order.beganWrite()
        statistics.unanswered &+= 1
    }

    /// - Returns: whether the reply is still wanted.
    mutating func endWrite(_ request: Request) -> Bool {
        guard isOpen(request) else { return false }
        slots[request.slot].order.answeredWrite()
        statistics.unanswered &-= 1
        return true
    }

    /// Queues a read if the connection has writes in flight.
    @inline(__always)
    mutating func defers(_ request: Request, _ body: ByteReader, isUrgentPing: Bool = false) -> Bool {
        guard slots[request.slot].order.outstanding > 0 else { return false }
        if isUrgentPing { pingsDue = min(pingsDue, slots[request.slot].pingDeadline(now: now)) }
        statistics.unanswered &+= 1
        slots[request.slot].order.append(.read(request, body: Array(body.bytes[body.offset..<body.end])))
        return true
    }

    mutating func takeLatePings() -> [Request] {
        guard now >= pingsDue else { return [] }
        var next = Instant.distantFuture
        let pings = slots.indices.flatMap { [now] in slots[$0].takeLatePings(now: now, nextDeadline: &next) }
        // The next scan waits at least 50 ms, so that one scan serves many waiting clients.
        pingsDue = max(next, now.advanced(byMilliseconds: 50))
        statistics.unanswered -= pings.count
        return pings
    }

    /// Refuses a request. The error reply follows the replies to the connection's earlier writes.
    mutating func refuse(_ request: Request, _ code: ZooKeeperError.Code, _ size: SizeRefusal? = nil) {
        guard slots[request.slot].order.outstanding > 0 else { return fail(request, code, size) }
        statistics.unanswered &+= 1
        slots[request.slot].order.append(.failure(request, code, size))
        if slots[request.slot].order.outstanding >= options.backPressure.outstandingLimit {
            slots[request.slot].delay = .untilAnswered
        }
    }

    /// Returns the next queued read whose preceding writes are answered. Error replies queued before it are sent first.
    @inline(__always)
    mutating func nextDeferredRead(_ slot: Int) -> (request: Request, body: [UInt8])? {
        while slots[slot].order.hasDeferred, !slots[slot].isClosing, let next = slots[slot].order.next() {
            statistics.unanswered &-= 1
            switch next {
            case .read(let request, let body): return (request, body)
            case .failure(let request, let code, let size): fail(request, code, size)
            }
        }
        if slots[slot].delay == .untilAnswered, slots[slot].order.outstanding == 0 { slots[slot].delay = .none }
        return nil
    }

    // MARK: Replies and events

    mutating func fail(_ request: Request, _ code: ZooKeeperError.Code, _ size: SizeRefusal? = nil) {
        reply(to: request, code) {
            // The C client's `zoo_multi` ignores the header's error and reads a list of results, so it gets one for the
            // refusals that Apache's servers never send. Without the list it aborts, or reports success.
            if request.operation == .multi, size != nil || code == .invalidACL { $0.writeMultiResults([.failed(code)]) }
            size?.encode(into: &$0)
        }
    }

    /// Writes a reply at once. If its body throws or is too long, a `marshallingError` takes its place.
    mutating func reply(
        to request: Request, _ code: ZooKeeperError.Code = .ok, zxid: Zxid? = nil,
        body: (inout ByteWriter) throws -> Void = { _ in }
    ) {
        let start = beginReply(to: request, code, zxid: zxid)
        endReply(to: request, start, zxid: zxid, isWhole: (try? body(&self[output: request])) != nil)
    }

    /// Begins a reply, which the caller completes by writing the body and calling `endReply`. This avoids a closure,
    /// which would copy the tree if it captured it.
    mutating func beginReply(to request: Request, _ code: ZooKeeperError.Code = .ok, zxid: Zxid? = nil) -> Int {
        slots[request.slot].output.openReplyFrame(xid: request.xid, zxid: zxid ?? lastApplied, error: code)
    }

    subscript(output request: Request) -> ByteWriter {
        get { slots[request.slot].output }
        @inline(__always) _modify { yield &slots[request.slot].output }
    }

    mutating func endReply(to request: Request, _ start: Int, zxid: Zxid? = nil, isWhole: Bool = true) {
        let (slot, zxid) = (request.slot, zxid ?? lastApplied)
        guard isWhole, slots[slot].output.count - start <= options.answerBytes else {
            // Discard the partial reply. Copying the earlier output into a new array also frees the reply's memory.
            slots[slot].output.bytes = Array(slots[slot].output.bytes[..<(start - 4)])
            return fail(request, .marshallingError)
        }
        slots[slot].output.closeLength(at: start)
        let bytes = slots[slot].output.count - start
        let latency = max(0, now.nanoseconds &- request.received.nanoseconds) / 1_000
        statistics.replied(bytes: bytes, latencyMicroseconds: latency)
        slots[slot].statistics.replied(zxid, latencyMicroseconds: latency, now: now)
        budget.spend(bytes * TurnBudget.copiedByte)
        sent(slot)
    }

    /// - Parameters:
    ///   - zxid: the zxid of the change. As in Apache ZooKeeper, it is unknown for an event that a client missed while
    ///     disconnected.
    ///   - isEarly: whether the event announces an ``EarlyRelease``, and `zxid` is the last applied one.
    mutating func sendEvent(_ kind: WatchEvent.Kind, _ path: NodePath, zxid: Zxid, isEarly: Bool = false, _ slot: Int) {
        guard !slots[slot].isClosing else { return }
        let before = self[events: slot].count
        let type = isEarly ? kind.rawValue | EarlyRelease.eventFlag : kind.rawValue
        self[events: slot].writeEventFrame(type: type, path: path, zxid: zxid)
        if isEarly, urgent == nil { urgent = slots[slot].id }
        let after = self[events: slot].count
        // Exclude the frame's length prefix, as the statistics for replies do.
        statistics.eventBytes &+= after - before - 4
        budget.spend(TurnBudget.event)
        sent(slot)
        guard after > options.outputLimitBytes else { return }
        // The client is not reading its events, so free the buffer and close the connection.
        slots[slot].output = ByteWriter()
        close(slot, .outputLimit(options.outputLimitBytes))
    }

    /// The buffer for a connection's watch events.
    private subscript(events slot: Int) -> ByteWriter {
        @inline(__always) _read {
            if slots[slot].isKept {
                yield kept[slot, default: KeptConnection()].events
            } else {
                yield slots[slot].output
            }
        }
        @inline(__always) _modify {
            if slots[slot].isKept {
                yield &kept[slot, default: KeptConnection()].events
            } else {
                yield &slots[slot].output
            }
        }
    }

    @inline(__always)
    private mutating func sent(_ slot: Int) {
        statistics.sent += 1
        slots[slot].statistics.sent += 1
        markDirty(slot)
    }

    @inline(__always)
    private mutating func markDirty(_ slot: Int) {
        guard !slots[slot].isDirty else { return }
        slots[slot].isDirty = true
        dirty.append((slot, slots[slot].id))
    }

    // MARK: Back-pressure

    /// Whether the connection's next request may be taken.
    @inline(__always)
    func mayProceed(_ slot: Int, under load: ServerLoad) -> Bool {
        slots[slot].hasRoomForReplies && slots[slot].delay == .none
            && (load == .normal || load == .high && slots[slot].order.outstanding == 0)
    }

    /// Holds back the requests of a connection that may not proceed.
    /// - Returns: its session, if the pings behind those requests are to be answered meanwhile.
    mutating func hold(_ slot: Int, under load: ServerLoad) -> SessionID? {
        let waitingBytes = slots[slot].decoder.pendingBytes
        if load == .throttled, slots[slot].throttled.bytes == 0 { slots[slot].throttled = (waitingBytes, now) }
        pause(slot, readsAhead: slots[slot].getsPingsEarly && waitingBytes < options.backPressure.readAheadBytes)
        return slots[slot].getsPingsEarly ? slots[slot].session : nil
    }

    mutating func nextHeldPing(_ slot: Int) -> RequestHeader? { slots[slot].nextHeldPing() }

    @inline(__always)
    mutating func hasAnswered(_ header: RequestHeader, _ slot: Int) -> Bool { slots[slot].pings.hasFound(header) }

    /// For how long the throttle has held the frame that was just taken.
    @inline(__always)
    mutating func throttledMilliseconds(frameBytes: Int, _ slot: Int) -> Int64 {
        guard slots[slot].throttled.bytes > 0 else { return 0 }
        slots[slot].throttled.bytes = max(0, slots[slot].throttled.bytes - frameBytes - 4)
        return now.milliseconds(since: slots[slot].throttled.since)
    }

    /// Whether this turn of the event loop has budget for a request. If not, the frame is put back, and the connection
    /// waits for a later turn or until its writes are answered.
    @inline(__always)
    mutating func admits(_ request: Request, frame: Range<Int>, cost: @autoclosure () -> Int) -> Bool {
        guard budget.isLimited else { return true }
        let slot = request.slot
        if !budget.isCharging { budget.beginRun(slots[slot].share) }
        let isQueued = slots[slot].order.outstanding > 0 && !request.operation.needsQuorum && request.xid >= 0
        if budget.hasRoom, !isQueued { return true }
        let cost = cost()
        if budget.hasRoom || budget.letsPass(cost) {
            if !isQueued || budget.queues(cost) { return true }
            slots[slot].delay = .untilAnswered
        } else {
            slots[slot].delay = .untilTurn
            budget.postpone(request.connection)
        }
        slots[slot].decoder.putBack(frame)
        return false
    }

    /// Stops charging work to this connection's share of the turn budget.
    mutating func endRun(_ slot: Int) { if budget.isCharging { budget.endRun(&slots[slot].share) } }

    /// The turn of a postponed connection has come.
    mutating func endDelay(_ slot: Int) { if !slots[slot].isKept { slots[slot].delay = .none } }

    mutating func pause(_ slot: Int, readsAhead: Bool = false) {
        slots[slot].isHeld = true
        setReading(readsAhead, slot)
        guard !exchange(&slots[slot].isQueuedForResume, with: true) else { return }
        // Closed connections would otherwise pile up here for as long as nothing is committed.
        while let oldest = paused.first, slotOfID[oldest] == nil { _ = paused.popFirst() }
        paused.append(slots[slot].id)
    }

    mutating func resume(_ slot: Int) {
        slots[slot].isHeld = false
        setReading(true, slot)
    }

    private mutating func setReading(_ isReading: Bool, _ slot: Int) {
        guard exchange(&slots[slot].isReadingPaused, with: !isReading) == isReading else { return }
        actions.append(isReading ? .resumeReading(slots[slot].id) : .pauseReading(slots[slot].id))
    }

    var pausedCount: Int { paused.count }

    /// Resumes the connection that was paused first if it may proceed, and else sends it to the back of the queue.
    mutating func resumeOldest(under load: ServerLoad) -> Int? {
        guard let id = paused.popFirst(), let slot = slotOfID[id] else { return nil }
        let waits = slots[slot].isHeld && !slots[slot].isClosing && slots[slot].phase != .command
        let isCreating = if case .creating = slots[slot].phase { true } else { false }
        if waits, isCreating || !mayProceed(slot, under: load) {
            paused.append(id)
            return nil
        }
        slots[slot].isQueuedForResume = false
        guard waits else { return nil }
        resume(slot)
        return slot
    }

    // MARK: Output

    mutating func request(_ action: ServerAction) { actions.append(action) }

    mutating func log(_ level: EventLevel, _ message: String, _ kind: ServerEvent.Kind = .other) {
        actions.append(.log(ServerEvent(level, message, kind)))
    }

    mutating func takeOutput(into output: inout ReplicaOutput) {
        actions.move(to: &output.clients)
        guard !dirty.isEmpty else { return }
        if urgent != nil { output.urgent = urgent.take() }
        for (slot, id) in dirty {
            slots[slot].isDirty = false
            output.flushable.append(id)
        }
        dirty.removeAll(keepingCapacity: true)
    }

    /// Passes a connection's pending output to `send`, and then empties the buffer.
    mutating func flush(_ slot: Int, _ send: (_ bytes: [UInt8], _ mayKeep: Bool) -> Void) {
        guard slots[slot].output.count > 0 else { return }
        let isLarge = slots[slot].output.count >= Self.largeOutputBytes
        send(slots[slot].output.bytes, isLarge)
        let keepsMemory = !isLarge && slots[slot].output.bytes.capacity <= Self.largeOutputBytes
        slots[slot].output.bytes.removeAll(keepingCapacity: keepsMemory)
    }

    mutating func resetConnectionStatistics() { for slot in slots.indices { slots[slot].statistics.reset() } }
}
