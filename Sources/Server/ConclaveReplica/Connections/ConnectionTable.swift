import ConclaveCore
import ConclaveTree
import ConclaveWire

/// The connections of clients: their input, their replies in order, their watches, and back-pressure.
///
/// A connection has a *slot* while it is open, so that no request has to look it up.
struct ConnectionTable: Sendable {
    /// An output buffer of this size is handed over or let go, instead of being used again.
    private static let largeOutputBytes = 1 << 16

    /// The moment of the event that is being dealt with.
    var now: Instant
    /// What replies name as the last applied transaction.
    var lastApplied: Zxid
    var statistics = ServerStatistics()
    var budget: TurnBudget
    /// A watcher's number is that of its connection.
    var watches: WatchTable

    private let options: ServerOptions
    private var slots: [ClientConnection] = []
    private var slotOfID: [ConnectionID: Int] = [:]
    private var slotOfSession: [SessionID: Int] = [:]
    private var freeSlots: [Int] = []
    private var freshCount = 0
    private var pingsDue = Instant.distantFuture
    private var paused = RingBuffer<ConnectionID>()
    private var dirty: [(slot: Int, id: ConnectionID)] = []
    private var actions: [ServerAction] = []

    init(_ options: ServerOptions, lastApplied: Zxid, now: Instant) {
        self.options = options
        self.lastApplied = lastApplied
        self.now = now
        budget = TurnBudget(nanoseconds: options.turnNanoseconds)
        watches = WatchTable(budget: options.watchBudget)
    }

    // MARK: Finding

    subscript(slot: Int) -> ClientConnection { @inline(__always) _read { yield slots[slot] } }

    subscript(credentials slot: Int) -> Credentials {
        get { slots[slot].credentials }
        set { slots[slot].credentials = newValue }
    }

    func slot(of id: ConnectionID) -> Int? { slotOfID[id] }

    /// Of the connection on which a session is established.
    func slot(of session: SessionID) -> Int? { slotOfSession[session] }

    /// Of all connections, the oldest first.
    var openSlots: [Int] { slotOfID.sorted { $0.key < $1.key }.map(\.value) }

    /// Those that are established here, in no order.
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

    /// Lets the output go out and then the connection; whatever else arrives on it is dropped.
    mutating func close(_ slot: Int, _ reason: DropReason) {
        guard !slots[slot].isClosing else { return }
        enter(.closing, slot)
        statistics.dropped(reason)
        actions.append(.close(slots[slot].id, reason))
    }

    mutating func close(session: SessionID, _ reason: DropReason) {
        if let slot = slotOfSession[session] { close(slot, reason) }
    }

    /// Closes all that have a session, or are about to get one.
    mutating func closeSessions(_ reason: DropReason) {
        for slot in slots.indices where slots[slot].session != nil { close(slot, reason) }
    }

    /// When ``takeLatePings()`` or ``closeSilent()`` is wanted. Whole seconds keep the latter from moving with every event.
    var nextDeadline: Instant {
        freshCount > 0 ? min(pingsDue, Instant(milliseconds: (now.milliseconds / 1000 + 1) * 1000)) : pingsDue
    }

    /// Closes those that have not asked for a session in time.
    mutating func closeSilent() {
        guard freshCount > 0 else { return }
        for slot in slots.indices {
            if case .fresh(let deadline) = slots[slot].phase, deadline <= now { close(slot, .noSessionInTime) }
        }
    }

    /// The socket is gone.
    mutating func remove(_ id: ConnectionID) {
        guard let slot = slotOfID.removeValue(forKey: id) else { return }
        if !slots[slot].isClosing { statistics.lostConnections += 1 }
        statistics.unanswered -= slots[slot].order.outstanding
        enter(.closing, slot)
        // A new value lets go of the buffers.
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
        case .closing: watches.removeAll(of: slots[slot].id.rawValue)
        }
    }

    // MARK: Handshakes

    mutating func abandon(_ slot: Int) { slots[slot].isAbandoned = true }

    /// Has the driver answer a four-letter word. Nothing more is read.
    mutating func takeCommand(_ word: String, _ slot: Int) {
        enter(.fresh(deadline: .distantFuture), slot)
        pause(slot)
        count(.error, slot)
        actions.append(.command(word, slots[slot].id))
    }

    mutating func answerCommand(_ text: String, _ slot: Int) {
        slots[slot].output.writeRaw(text.utf8)
        markDirty(slot)
        close(slot, .commandAnswered)
    }

    /// `nil` if it has not come yet, or is malformed and has closed the connection.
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

    /// Nothing is read until the session is established or refused.
    mutating func awaitSession(_ session: SessionID, timeoutMilliseconds: Int32, _ slot: Int) {
        enter(.creating(session), slot)
        slots[slot].sessionTimeoutMilliseconds = timeoutMilliseconds
    }

    /// Tells the client that it has its session, and ends the connection that had it.
    mutating func establish(_ session: SessionID, timeoutMilliseconds: Int32, isReadOnly: Bool, _ slot: Int) {
        close(session: session, .sessionMoved(session))
        enter(.established(session), slot)
        slots[slot].sessionTimeoutMilliseconds = timeoutMilliseconds
        let response = ConnectResponse(
            timeoutMilliseconds: timeoutMilliseconds, session: session, password: SessionPassword.make(for: session),
            readOnly: slots[slot].handshakeHasReadOnly ? isReadOnly : nil)
        respond(response, slot)
    }

    /// Tells the client that its session is gone.
    mutating func deny(_ session: SessionID, isReadOnly: Bool, _ slot: Int) {
        respond(.sessionGone(readOnly: slots[slot].handshakeHasReadOnly ? isReadOnly : nil), slot)
        close(slot, .unknownSession(session))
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

    /// Cuts the next frame in place. Of one that is too long only the header is there: its sender must hear why it is refused.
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

    /// Whether a request now would move the end of its session: once for each tick in which the timeout may end.
    ///
    /// A session that another server has negotiated may be shorter than two ticks of this one. Then every millisecond counts.
    @inline(__always)
    mutating func isTouchDue(_ slot: Int) -> Bool {
        guard now >= slots[slot].touchedUntil else { return false }
        let timeout = Int64(slots[slot].sessionTimeoutMilliseconds)
        let width = timeout < 2 * options.tickMilliseconds ? 1 : max(1, options.tickMilliseconds)
        slots[slot].touchedUntil = Instant(milliseconds: ((now.milliseconds + timeout) / width + 1) * width - timeout)
        return true
    }

    mutating func forgetTouch(_ slot: Int) { slots[slot].touchedUntil = now }

    // MARK: The order of replies

    /// Later requests wait for the reply to this one.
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

    /// Refuses a request after the writes that the connection has sent before.
    mutating func refuse(_ request: Request, _ code: ZooKeeperError.Code, _ size: SizeRefusal? = nil) {
        guard slots[request.slot].order.outstanding > 0 else { return fail(request, code, size) }
        statistics.unanswered &+= 1
        slots[request.slot].order.append(.failure(request, code, size))
        if slots[request.slot].order.outstanding >= options.backPressure.outstandingLimit {
            slots[request.slot].delay = .untilAnswered
        }
    }

    /// The next read that waits for no write any more. Refusals before it are sent.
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
        reply(to: request, code) { size?.encode(into: &$0) }
    }

    /// Writes a reply at once. If its body throws or is too long, a `marshallingError` takes its place.
    mutating func reply(
        to request: Request, _ code: ZooKeeperError.Code = .ok, zxid: Zxid? = nil,
        body: (inout ByteWriter) throws -> Void = { _ in }
    ) {
        let start = beginReply(to: request, code, zxid: zxid)
        endReply(to: request, start, zxid: zxid, isWhole: (try? body(&self[output: request])) != nil)
    }

    /// The same in two calls, with the body written between them: a closure that reads the tree would be given a copy of it.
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
            // With the memory that it has taken.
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

    /// - Parameter zxid: of the change; unknown for one that a client has missed, as at Apache's server.
    mutating func sendEvent(_ kind: WatchEvent.Kind, _ path: NodePath, zxid: Zxid, _ slot: Int) {
        guard !slots[slot].isClosing else { return }
        let before = slots[slot].output.count
        slots[slot].output.writeEventFrame(type: kind.rawValue, path: path, zxid: zxid)
        // Without the frame's length, as for replies.
        statistics.eventBytes &+= slots[slot].output.count - before - 4
        budget.spend(TurnBudget.event)
        sent(slot)
        guard slots[slot].output.count > options.outputLimitBytes else { return }
        // Nobody reads them: let go of the bytes with the connection.
        slots[slot].output = ByteWriter()
        close(slot, .outputLimit(options.outputLimitBytes))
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

    mutating func nextHeldPing(_ slot: Int) -> RequestHeader? {
        defer { if slots[slot].pings.hasSeenClose { pause(slot) } }
        return slots[slot].nextHeldPing()
    }

    @inline(__always)
    mutating func hasAnswered(_ header: RequestHeader, _ slot: Int) -> Bool { slots[slot].pings.hasFound(header) }

    /// For how long the throttle has held the frame that was just taken.
    @inline(__always)
    mutating func throttledMilliseconds(frameBytes: Int, _ slot: Int) -> Int64 {
        guard slots[slot].throttled.bytes > 0 else { return 0 }
        slots[slot].throttled.bytes = max(0, slots[slot].throttled.bytes - frameBytes - 4)
        return now.milliseconds(since: slots[slot].throttled.since)
    }

    /// Whether the turn has room for a request. If not, its frame is put back, and the connection waits until its turn has
    /// come or its writes are answered.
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

    /// No more of the connection's requests are taken for now.
    mutating func endRun(_ slot: Int) { if budget.isCharging { budget.endRun(&slots[slot].share) } }

    /// The turn of a postponed connection has come.
    mutating func endDelay(_ slot: Int) { slots[slot].delay = .none }

    mutating func pause(_ slot: Int, readsAhead: Bool = false) {
        slots[slot].isHeld = true
        setReading(readsAhead, slot)
        if !exchange(&slots[slot].isQueuedForResume, with: true) { paused.append(slots[slot].id) }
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
        let waits = slots[slot].isHeld && !slots[slot].isClosing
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
        for (slot, id) in dirty {
            slots[slot].isDirty = false
            output.flushable.append(id)
        }
        dirty.removeAll(keepingCapacity: true)
    }

    /// Lends what is to be sent on a connection, and empties it.
    mutating func flush(_ slot: Int, _ send: (_ bytes: [UInt8], _ mayKeep: Bool) -> Void) {
        guard slots[slot].output.count > 0 else { return }
        let isLarge = slots[slot].output.count >= Self.largeOutputBytes
        send(slots[slot].output.bytes, isLarge)
        let keepsMemory = !isLarge && slots[slot].output.bytes.capacity <= Self.largeOutputBytes
        slots[slot].output.bytes.removeAll(keepingCapacity: keepsMemory)
    }

    mutating func resetConnectionStatistics() { for slot in slots.indices { slots[slot].statistics.reset() } }
}
