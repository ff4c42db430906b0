import ConclaveCore
import ConclaveWire

extension SessionMachine {
    // MARK: Events

    /// Takes a request: it goes out at once on an established connection and waits for one otherwise.
    ///
    /// Paths carry the chroot. The answer comes as a `complete` action, exactly once, unless the request is cancelled.
    /// - Parameter isLatest: a sync goes directly in front of it, on the same connection; if that fails, so does the request.
    /// - Throws: if the session is over, a limit is reached or the request is longer than a frame may be; nothing is
    ///   kept then.
    package mutating func submit(
        _ request: ClientRequest, watching interest: WatchInterest? = nil, isLatest: Bool = false, now: Instant
    ) throws(RequestFailure) -> RequestID {
        try enqueue(request, for: .caller, interest, isLatest: isLatest, now: now)
    }

    /// Takes a request to remove watches; its watchers end when the server agrees.
    package mutating func removeWatches(
        _ removal: WatchRemoval, at path: NodePath, now: Instant
    ) throws(RequestFailure) -> RequestID {
        try enqueue(
            .removeWatches(path: path, type: removal.rawValue), for: .removal(path, removal), nil, now: now)
    }

    /// Takes a credential: it is proven now and on every later connection. The answer survives a lost connection.
    package mutating func authenticate(_ credential: SessionCredential, now: Instant) throws(RequestFailure)
        -> RequestID
    {
        if let refusal { throw refusal }
        guard credential.scheme != "sasl", credential.scheme != "kerberos" else {
            throw RequestFailure(.badArguments, wasSent: false, reason: "a login by SASL belongs into the options")
        }
        guard credential.frameBytes <= options.maximumFrameBytes else {
            let reason = TooLong.forClient(credential.frameBytes, limit: options.maximumFrameBytes)
            throw RequestFailure(tooLong: reason)
        }
        let id = takeRequestID()
        guard authentication.add(credential, waiter: id) else {
            throw RequestFailure(.throttled, wasSent: false, reason: "too many credentials")
        }
        if case .established = phase {
            authentication.sendLast()
            writeAuthentication(credential)
        }
        return id
    }

    /// The caller of a request has gone.
    /// - Returns: whether the request has been sent, so that it may still take effect; `nil` if it is not known any
    ///   more.
    package mutating func cancel(_ id: RequestID) -> Bool? {
        let wasSent = sent.update(id.rawValue) { request in
            if request.purpose == .caller { request.purpose = .nobody }
        }
        if wasSent { return true }
        var freed = 0
        let wasQueued = queue.update(id.rawValue) { request in
            freed = request.frame?.count ?? 0
            request.frame = nil
        }
        queuedBytes -= freed
        while let first = queue.first, first.frame == nil { _ = queue.popFirst() }
        if wasQueued { return false }
        return authentication.forget(id) ? true : nil
    }

    /// Ends the session in order: the server is told and everything sent before is answered first.
    ///
    /// Nothing is believed from here on: the session may be over for all others before the answer is here.
    package mutating func close(now: Instant) {
        let end = SessionEnd(.closed, reason: "the client is closed")
        switch phase {
        case .idle, .waiting, .resolving, .connecting, .handshaking: self.end(end, disconnecting: true)
        case .established:
            // Bounded: nobody waits longer for a server that does not answer.
            phase = .closing(deadline: now.advanced(byMilliseconds: min(readTimeoutMilliseconds, 3_000)))
            hold.end()
            hangs.stop()
            write(.closeSession, number: takeRequestID().rawValue, for: .close, nil, now: now)
        case .closing, .over: break
        }
    }

    /// Ends without telling the server: for a driver whose process cannot go on.
    package mutating func abandon(reason: String) {
        end(SessionEnd(.closed, reason: reason), disconnecting: true)
    }

    /// A number for a watcher that a request is going to arm.
    package mutating func takeWatcherID() -> WatcherID {
        defer { nextWatcher &+= 1 }
        return WatcherID(rawValue: nextWatcher)
    }

    /// A watcher is not interested any more. The server is told when it was the last of its kind at the path.
    package mutating func drop(_ watcher: WatcherID, now: Instant) {
        if let unwanted = watches.drop(watcher) { removeAtServer(unwanted, now: now) }
    }

    // MARK: Sending

    /// Why no request is taken, if none is.
    private var refusal: RequestFailure? {
        switch phase {
        case .over(let end): RequestFailure(end.code, wasSent: false, reason: end.reason)
        case .closing: RequestFailure(.closed, wasSent: false, reason: "the client is being closed")
        case .idle, .waiting, .resolving, .connecting, .handshaking, .established: nil
        }
    }

    private mutating func takeRequestID() -> RequestID {
        defer { nextRequest &+= 1 }
        return RequestID(rawValue: nextRequest)
    }

    private mutating func enqueue(
        _ request: ClientRequest, for purpose: SentRequest.Purpose, _ interest: WatchInterest?,
        isLatest: Bool = false, now: Instant
    ) throws(RequestFailure) -> RequestID {
        if let refusal { throw refusal }
        guard sent.count + queue.count < options.maximumPendingRequests,
            output.count + queuedBytes < options.maximumPendingBytes
        else { throw RequestFailure(.throttled, wasSent: false, reason: "too many requests are waiting") }
        // Longer data than a length field can tell cannot be written at all.
        if request.dataBytes > Int32.max / 2, let failure = tooLong(request.dataBytes, now: now) { throw failure }
        if isLatest { nextRequest &+= 1 }
        let id = RequestID(rawValue: nextRequest)
        if case .established = phase {
            let begin = output.count
            if isLatest { writeSync(before: id.rawValue, now: now) }
            let length = write(request, number: id.rawValue, for: purpose, interest, now: now)
            if let failure = tooLong(length, now: now) {
                // An array keeps its room: that of a request that never goes out is let go.
                if begin == 0 { output = ByteWriter() } else { output.truncate(to: begin) }
                // The request was the last to be appended.
                sent.removeLast()
                if isLatest { sent.removeLast() }
                if let interest { watches.forget(interest) }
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

    /// The number in front of a strong read's has been kept free for this.
    private mutating func writeSync(before number: UInt64, now: Instant) {
        write(.sync(path: .root), number: number - 1, for: .nextRead, nil, now: now)
    }

    /// Why a request of that length is not sent, if it is not.
    private func tooLong(_ length: Int, now: Instant) -> RequestFailure? {
        guard length <= options.maximumFrameBytes else {
            return RequestFailure(tooLong: TooLong.forClient(length, limit: options.maximumFrameBytes))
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
        noteSent(number, xid: xid, request.operation, length, for: purpose, interest, now: now)
        return length
    }

    private mutating func noteSent(
        _ number: UInt64, xid: Int32, _ operation: OperationCode, _ bytes: Int, for purpose: SentRequest.Purpose,
        _ interest: WatchInterest?, now: Instant
    ) {
        if let interest { watches.expect(interest) }
        sent.append(
            SentRequest(
                number: number, xid: xid, operation: operation, bytes: bytes, sentAt: now, purpose: purpose,
                interest: interest))
        if operation.reachesLeader { sentProof(now: now) }
    }

    /// A ping or a write goes out. Only now does it matter what its answer means. Nothing is asked earlier: some servers end
    /// the session of a client that asks before it has proven who it is.
    mutating func sentProof(now: Instant) {
        lastProofSentAt = now
        if confirmation == .wanted { confirmation = .due }
    }

    /// Asks behind everything else that goes out.
    mutating func askForConfirmation() {
        guard confirmation == .due, case .established = phase else { return }
        confirmation = .asked
        output.writeRequestFrame(xid: ReservedXid.confirmation, PingConfirmation.question)
    }

    /// Everything that has waited goes out.
    mutating func sendQueue(now: Instant) {
        while let request = queue.popFirst() {
            guard let frame = request.frame else { continue }
            if request.isLatest { writeSync(before: request.number, now: now) }
            let xid = xids.take()
            let start = output.count
            output.writeRaw(frame)
            output.overwriteInt32(xid, at: start + 4)
            noteSent(
                request.number, xid: xid, request.operation, frame.count - 4, for: request.purpose, request.interest,
                now: now)
        }
        queuedBytes = 0
    }

    /// Tells the server that nobody listens any more. Without a connection there is nothing to remove.
    mutating func removeAtServer(_ unwanted: (path: NodePath, removal: WatchRemoval), now: Instant) {
        guard case .established = phase else { return }
        let request = ClientRequest.removeWatches(path: unwanted.path, type: unwanted.removal.rawValue)
        write(request, number: takeRequestID().rawValue, for: .nobody, nil, now: now)
    }

    // MARK: Failing

    /// - Parameter failure: called for every request, also for those that nobody waits for.
    mutating func failSent(_ failure: (SentRequest) -> RequestFailure) {
        while let request = sent.popFirst() {
            let failure = failure(request)
            switch request.purpose {
            case .caller, .removal: actions.append(.complete(RequestID(rawValue: request.number), .failed(failure)))
            case .nobody, .nextRead, .close: break
            }
        }
    }

    mutating func failQueue(_ failure: RequestFailure) {
        while let request = queue.popFirst() {
            guard request.frame != nil else { continue }
            actions.append(.complete(RequestID(rawValue: request.number), .failed(failure)))
        }
        queuedBytes = 0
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

extension SessionMachine {
    /// Lets tests get at the end of the numbers.
    package mutating func startNumbering(at xid: Int32) { xids = XidCounter(next: xid) }
}
