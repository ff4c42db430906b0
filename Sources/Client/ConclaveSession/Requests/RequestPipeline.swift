import ConclaveCore
import ConclaveWire

/// A session's requests from submission to answer: those that wait for a connection, those on their way, and the bytes to send.
///
/// Requests are numbered when they are submitted. Answers come in the order of sending, so one queue serves for matching.
struct RequestPipeline: Sendable {
    private let limits: (frameBytes: Int, pendingCount: Int, pendingBytes: Int)
    private let timeoutMilliseconds: Int64?
    private var output = ByteWriter()
    private(set) var sent = SequenceRing<SentRequest>()
    private var queue = SequenceRing<QueuedRequest>()
    private var queuedBytes = 0
    private var nextRequest: UInt64 = 1
    private var xids = XidCounter()
    var silentLimit = SilentLimit()

    init(_ options: SessionOptions) {
        limits = (options.maximumFrameBytes, options.maximumPendingRequests, options.maximumPendingBytes)
        timeoutMilliseconds = options.requestTimeoutMilliseconds
    }

    /// When the oldest request on its way times out.
    var answerDeadline: Instant {
        timeoutMilliseconds.flatMap { sent.first?.sentAt.advanced(byMilliseconds: $0) } ?? .distantFuture
    }

    /// When the oldest request that waits for a connection times out.
    var queueDeadline: Instant {
        timeoutMilliseconds.flatMap { queue.first?.queuedAt.advanced(byMilliseconds: $0) } ?? .distantFuture
    }

    // MARK: Output

    var hasOutput: Bool { output.count > 0 }

    mutating func takeOutput(into buffer: inout [UInt8]) {
        buffer.removeAll(keepingCapacity: true)
        swap(&buffer, &output.bytes)
    }

    mutating func beginConnection(_ request: ConnectRequest) {
        output.bytes.removeAll(keepingCapacity: true)
        output.writeConnectFrame(request)
    }

    /// Sends a request whose answer the caller matches itself.
    mutating func write(xid: Int32, _ request: ClientRequest) { output.writeRequestFrame(xid: xid, request) }

    mutating func takeXid() -> Int32 { xids.take() }

    // MARK: Requests

    mutating func takeRequestID() -> RequestID {
        defer { nextRequest &+= 1 }
        return RequestID(rawValue: nextRequest)
    }

    /// Sends or queues a request of a caller. Nothing is kept of one that exceeds a limit.
    mutating func submit(
        _ request: ClientRequest, for purpose: SentRequest.Purpose, _ interest: WatchInterest?, isLatest: Bool,
        isConnected: Bool, now: Instant
    ) throws(RequestFailure) -> RequestID {
        guard sent.count + queue.count < limits.pendingCount, output.count + queuedBytes < limits.pendingBytes
        else { throw RequestFailure(.throttled, wasSent: false, reason: "too many requests are waiting") }
        // Longer data than a length field can tell cannot be written at all.
        if request.dataBytes > Int32.max / 2, let failure = tooLong(request.dataBytes, now: now) { throw failure }
        if isLatest { nextRequest &+= 1 }
        let id = RequestID(rawValue: nextRequest)
        if isConnected {
            let begin = output.count
            if isLatest { writeSync(before: id.rawValue, now: now) }
            let length = write(request, number: id.rawValue, for: purpose, interest, now: now)
            if let failure = tooLong(length, now: now) {
                // An array keeps its room: that of a request that never goes out is let go.
                if begin == 0 { output = ByteWriter() } else { output.truncate(to: begin) }
                // The request was the last to be appended.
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

    /// Sends a request of the session's own, to which no limit applies.
    mutating func send(_ request: ClientRequest, for purpose: SentRequest.Purpose, now: Instant) {
        write(request, number: takeRequestID().rawValue, for: purpose, nil, now: now)
    }

    /// Sends the oldest request that has waited; `nil` if none is left.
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

    /// - Returns: whether the request has been sent; `nil` if it is not here.
    mutating func cancel(_ id: RequestID) -> Bool? {
        if sent.update(id.rawValue, { if $0.purpose == .caller { $0.purpose = .nobody } }) { return true }
        var freed = 0
        let wasQueued = queue.update(id.rawValue) { freed = $0.frame.take()?.count ?? 0 }
        queuedBytes -= freed
        while let first = queue.first, first.frame == nil { _ = queue.popFirst() }
        return wasQueued ? false : nil
    }

    // MARK: Answers and failures

    /// Takes out the request that an answer belongs to; `nil` if the answer is out of order.
    mutating func match(xid: Int32) -> SentRequest? { sent.first?.xid == xid ? sent.popFirst() : nil }

    /// What the read is answered with may be old: nobody is to see it.
    mutating func refuseNextRead(_ code: ZooKeeperError.Code, into actions: inout [SessionAction]) {
        guard let read = sent.first, read.purpose == .caller else { return }
        _ = sent.update(read.number) { $0.purpose = .nobody }
        actions.append(.complete(RequestID(rawValue: read.number), .refused(code)))
    }

    mutating func fail(_ request: SentRequest, _ failure: RequestFailure, into actions: inout [SessionAction]) {
        if request.purpose == .nextRead { refuseNextRead(failure.code, into: &actions) }
        if let waiter = request.waiter { actions.append(.complete(waiter, .failed(failure))) }
    }

    /// Fails what is on its way.
    ///
    /// - Parameter suspectsLength: the server may have closed the connection because it takes no request of that length.
    mutating func connectionLost(
        _ reason: String, suspectsLength: Bool, now: Instant, into actions: inout [SessionAction]
    ) {
        output.bytes.removeAll(keepingCapacity: true)
        var longest: SentRequest?
        while let request = sent.popFirst() {
            var reason = reason
            if suspectsLength, silentLimit.isSuspicious(request.bytes, sentAt: request.sentAt, now: now) {
                if request.bytes > longest?.bytes ?? 0 { longest = request }
                reason += " (\(TooLong.perhaps(request.bytes)))"
            }
            let isOverdue = timeoutMilliseconds.map { now.milliseconds(since: request.sentAt) >= $0 } ?? false
            let failure = RequestFailure(isOverdue ? .requestTimeout : .connectionLoss, wasSent: true, reason: reason)
            if let waiter = request.waiter { actions.append(.complete(waiter, .failed(failure))) }
        }
        if let longest { silentLimit.closed(on: longest.bytes, sentAt: longest.sentAt, now: now) }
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

    /// Passes over requests that were cancelled.
    private mutating func popQueued() -> QueuedRequest? {
        while let request = queue.popFirst() {
            guard let frame = request.frame else { continue }
            queuedBytes -= frame.count
            return request
        }
        return nil
    }

    /// The number in front of a strong read's has been kept free for this.
    private mutating func writeSync(before number: UInt64, now: Instant) {
        write(.sync(path: .root), number: number - 1, for: .nextRead, nil, now: now)
    }

    /// Why a request of that length is not sent, if it is not.
    private func tooLong(_ length: Int, now: Instant) -> RequestFailure? {
        guard length <= limits.frameBytes else {
            return RequestFailure(tooLong: TooLong.forClient(length, limit: limits.frameBytes))
        }
        guard let limit = silentLimit.refuses(length, now: now) else { return nil }
        return RequestFailure(tooLong: TooLong.forSilentServer(length, from: limit))
    }

    /// - Returns: the length of the request.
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
    /// The bytes of nodes' data in it.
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
    /// Replaces four bytes that have been written.
    fileprivate mutating func overwriteInt32(_ value: Int32, at offset: Int) {
        let value = UInt32(bitPattern: value)
        for index in 0..<4 { bytes[offset + index] = UInt8(truncatingIfNeeded: value >> UInt32(24 - 8 * index)) }
    }
}
