import ConclaveCore
import ConclaveWire

/// Tracks a session's requests from submission to reply. It holds the requests queued for a connection, the requests in
/// flight, and the output buffer.
///
/// Requests are numbered on submission. Replies arrive in request order, so a single FIFO queue is enough to match
/// them.
struct RequestPipeline: Sendable {
    private let limits: (frameBytes: Int, pendingCount: Int, pendingBytes: Int)
    private let timeoutMilliseconds: Int64?
    private var output = ByteWriter()
    private(set) var sent = SequenceRing<SentRequest>()
    private var queue = SequenceRing<QueuedRequest>()
    private var queuedBytes = 0
    private var nextRequest: UInt64 = 1
    private var xids = XidCounter()
    var inferredLimit = InferredSizeLimit()

    init(_ options: SessionOptions) {
        limits = (options.maximumFrameBytes, options.maximumPendingRequests, options.maximumPendingBytes)
        timeoutMilliseconds = options.requestTimeoutMilliseconds
    }

    /// The time at which the oldest in-flight request times out.
    var answerDeadline: Instant {
        timeoutMilliseconds.flatMap { sent.first?.sentAt.advanced(byMilliseconds: $0) } ?? .distantFuture
    }

    /// When the oldest request that waits for a connection times out.
    var queueDeadline: Instant {
        timeoutMilliseconds.flatMap { queue.first?.queuedAt.advanced(byMilliseconds: $0) } ?? .distantFuture
    }

    // MARK: Output

    var hasOutput: Bool { output.count > 0 }

    /// Whether a request waits for a connection.
    var hasQueued: Bool { queuedBytes > 0 }

    mutating func takeOutput(into buffer: inout [UInt8]) {
        buffer.removeAll(keepingCapacity: true)
        swap(&buffer, &output.bytes)
    }

    mutating func beginConnection(_ request: ConnectRequest) {
        output.bytes.removeAll(keepingCapacity: true)
        output.writeConnectFrame(request)
    }

    /// Writes a request to the output without tracking it. The caller is responsible for matching the reply.
    mutating func write(xid: Int32, _ request: ClientRequest) { output.writeRequestFrame(xid: xid, request) }

    mutating func takeXid() -> Int32 { xids.take() }

    // MARK: Requests

    mutating func takeRequestID() -> RequestID {
        defer { nextRequest &+= 1 }
        return RequestID(rawValue: nextRequest)
    }

    /// Sends a user's request, or queues it if there is no connection. A request that exceeds a limit throws and is
    /// discarded.
    mutating func submit(
        _ request: ClientRequest, for purpose: SentRequest.Purpose, _ interest: WatchInterest?, isLatest: Bool,
        isConnected: Bool, now: Instant
    ) throws(RequestFailure) -> RequestID {
        guard sent.count + queue.count < limits.pendingCount, output.count + queuedBytes < limits.pendingBytes
        else { throw RequestFailure(.throttled, wasSent: false, reason: "too many requests are waiting") }
        // Reject huge data before encoding it, because its size could overflow a 32-bit length field.
        if request.dataBytes > Int32.max / 2, let failure = tooLong(request.dataBytes, now: now) { throw failure }
        if isLatest { nextRequest &+= 1 }
        let id = RequestID(rawValue: nextRequest)
        if isConnected {
            let begin = output.count
            if isLatest { writeSync(before: id.rawValue, now: now) }
            let length = write(request, number: id.rawValue, for: purpose, interest, now: now)
            if let failure = tooLong(length, now: now) {
                // Replace the buffer if possible, because truncating it would retain the oversized request's memory.
                if begin == 0 { output = ByteWriter() } else { output.truncate(to: begin) }
                // Undo the tracking of this request, which is the newest entry in `sent`.
                sent.removeLast()
                if isLatest { sent.removeLast() }
                throw failure
            }
        } else {
            var writer = ByteWriter()
            writer.writeRequestFrame(xid: 0, request)
            if let failure = tooLong(writer.count - 4, now: now) { throw failure }
            queuedBytes += writer.count
            queue.append(
                QueuedRequest(
                    number: id.rawValue, operation: request.operation, queuedAt: now, purpose: purpose,
                    interest: interest, isLatest: isLatest, frame: writer.bytes))
        }
        nextRequest &+= 1
        return id
    }

    /// Sends an internal request of the session, bypassing the limits on size and count.
    mutating func send(_ request: ClientRequest, for purpose: SentRequest.Purpose, now: Instant) {
        write(request, number: takeRequestID().rawValue, for: purpose, nil, now: now)
    }

    /// Sends and returns the oldest queued request. Returns `nil` if the queue is empty.
    mutating func sendQueued(now: Instant) -> QueuedRequest? {
        guard let request = popQueued(), let frame = request.frame else { return nil }
        if request.isLatest { writeSync(before: request.number, now: now) }
        let xid = xids.take()
        let start = output.count
        output.writeRaw(frame)
        output.overwriteInt32(xid, at: start + 4)
        sent.append(
            SentRequest(
                number: request.number, xid: xid, operation: request.operation, bytes: frame.count - 4, sentAt: now,
                purpose: request.purpose, interest: request.interest))
        return request
    }

    /// Cancels a request. Returns `true` if it is in flight, `false` if it was still queued, or `nil` if it is unknown.
    mutating func cancel(_ id: RequestID) -> Bool? {
        if sent.update(id.rawValue, { if $0.purpose == .caller { $0.purpose = .discard } }) { return true }
        var freed = 0
        let wasQueued = queue.update(id.rawValue) { freed = $0.frame.take()?.count ?? 0 }
        queuedBytes -= freed
        while let first = queue.first, first.frame == nil { _ = queue.popFirst() }
        return wasQueued ? false : nil
    }

    // MARK: Replies and failures

    /// Removes and returns the request that a reply with this xid belongs to. Returns `nil` if the reply is out of
    /// order.
    mutating func match(xid: Int32) -> SentRequest? { sent.first?.xid == xid ? sent.popFirst() : nil }

    /// Fails the read that follows a failed sync. The read's reply may be stale, so the caller must not see it.
    mutating func refuseNextRead(_ code: ZooKeeperError.Code, into actions: inout [SessionAction]) {
        guard let read = sent.first, read.purpose == .caller else { return }
        _ = sent.update(read.number) { $0.purpose = .discard }
        actions.append(.complete(RequestID(rawValue: read.number), .refused(code)))
    }

    mutating func fail(_ request: SentRequest, _ failure: RequestFailure, into actions: inout [SessionAction]) {
        if request.purpose == .nextRead { refuseNextRead(failure.code, into: &actions) }
        if let waiter = request.waiter { actions.append(.complete(waiter, .failed(failure))) }
    }

    /// Fails all in-flight requests.
    ///
    /// - Parameter suspectsLength: whether the server may have closed the connection because a request was too large.
    mutating func connectionLost(
        _ reason: String, suspectsLength: Bool, now: Instant, into actions: inout [SessionAction]
    ) {
        output.bytes.removeAll(keepingCapacity: true)
        var longest: SentRequest?
        while let request = sent.popFirst() {
            var reason = reason
            if suspectsLength, inferredLimit.isSuspicious(request.bytes, sentAt: request.sentAt, now: now) {
                if request.bytes > longest?.bytes ?? 0 { longest = request }
                reason += " (\(SizeLimitMessage.connectionLossHint(request.bytes)))"
            }
            let isOverdue = timeoutMilliseconds.map { now.milliseconds(since: request.sentAt) >= $0 } ?? false
            let failure = RequestFailure(isOverdue ? .requestTimeout : .connectionLoss, wasSent: true, reason: reason)
            if let waiter = request.waiter { actions.append(.complete(waiter, .failed(failure))) }
        }
        if let longest { inferredLimit.closed(on: longest.bytes, sentAt: longest.sentAt, now: now) }
    }

    mutating func expireQueued(now: Instant, into actions: inout [SessionAction]) {
        while now >= queueDeadline, let request = queue.popFirst() {
            guard let frame = request.frame else { continue }
            queuedBytes -= frame.count
            let failure = RequestFailure(.requestTimeout, wasSent: false, reason: "timed out waiting for a connection")
            actions.append(.complete(RequestID(rawValue: request.number), .failed(failure)))
        }
    }

    mutating func failAll(_ end: SessionEnd, into actions: inout [SessionAction]) {
        output.bytes.removeAll(keepingCapacity: true)
        while let request = sent.popFirst() {
            if let waiter = request.waiter { actions.append(.complete(waiter, .failed(end.failure(wasSent: true)))) }
        }
        while let request = popQueued() {
            actions.append(.complete(RequestID(rawValue: request.number), .failed(end.failure(wasSent: false))))
        }
    }

    /// Removes and returns the oldest queued request, skipping cancelled requests.
    private mutating func popQueued() -> QueuedRequest? {
        while let request = queue.popFirst() {
            guard let frame = request.frame else { continue }
            queuedBytes -= frame.count
            return request
        }
        return nil
    }

    /// Writes the sync that precedes the linearizable read numbered `number`. `submit` has reserved `number - 1` for
    /// the sync.
    private mutating func writeSync(before number: UInt64, now: Instant) {
        write(.sync(path: .root), number: number - 1, for: .nextRead, nil, now: now)
    }

    /// Returns a failure if `length` exceeds the client's size limit or the limit inferred for the servers.
    private func tooLong(_ length: Int, now: Instant) -> RequestFailure? {
        guard length <= limits.frameBytes else {
            return RequestFailure(tooLong: SizeLimitMessage.forClient(length, limit: limits.frameBytes))
        }
        guard let limit = inferredLimit.refuses(length, now: now) else { return nil }
        return RequestFailure(tooLong: SizeLimitMessage.forInferredLimit(length, from: limit))
    }

    /// Encodes a request and tracks it as in flight. Returns its size without the length prefix.
    @discardableResult
    private mutating func write(
        _ request: ClientRequest, number: UInt64, for purpose: SentRequest.Purpose, _ interest: WatchInterest?,
        now: Instant
    ) -> Int {
        let xid = xids.take()
        let start = output.count + 4
        output.writeRequestFrame(xid: xid, request)
        let length = output.count - start
        sent.append(
            SentRequest(
                number: number, xid: xid, operation: request.operation, bytes: length, sentAt: now, purpose: purpose,
                interest: interest))
        return length
    }
}

extension ClientRequest {
    /// The total size of the node data in this request.
    fileprivate var dataBytes: Int {
        switch self {
        case .create(let request): request.data?.count ?? 0
        case .setData(_, let data, _): data?.count ?? 0
        case .multi(let parts): parts.reduce(0) { $0 + $1.dataBytes }
        default: 0
        }
    }
}

extension ByteWriter {
    /// Overwrites the four bytes at `offset` with a big-endian integer.
    fileprivate mutating func overwriteInt32(_ value: Int32, at offset: Int) {
        let value = UInt32(bitPattern: value)
        for index in 0..<4 { bytes[offset + index] = UInt8(truncatingIfNeeded: value >> UInt32(24 - 8 * index)) }
    }
}
