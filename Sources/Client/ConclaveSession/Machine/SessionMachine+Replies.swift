import ConclaveCore
import ConclaveWire

extension SessionMachine {
    /// Handles bytes received on the connection numbered `link`.
    package mutating func received(_ link: UInt32, _ bytes: Span<UInt8>, now: Instant) {
        guard link == self.link, isListening else { return }
        hangs.heard(now: now)
        decoder.append(bytes)
        // A heartbeat reply shows that the server is running, not that it makes progress. It does not reset the read
        // timeout, so the client still leaves a server that answers only heartbeats.
        if !isHeartbeat(bytes) { keepAlive.received(isEstablished: isEstablished, now: now) }
        // Handling a frame may close the connection, in which case the remaining bytes are discarded.
        while link == self.link, isListening, takeFrame(now: now) {}
        decoder.releaseLongBuffer()
    }

    /// Returns whether `bytes` is exactly one heartbeat reply, judging by its length prefix and its xid.
    private func isHeartbeat(_ bytes: Span<UInt8>) -> Bool {
        guard (8..<64).contains(bytes.count), bytes[7] == UInt8(truncatingIfNeeded: ReservedXid.heartbeat) else {
            return false
        }
        return bytes[4] == 0xFF && Int(bytes[3]) == bytes.count - 4 && bytes.count == decoder.pendingBytes
    }

    /// Decodes and handles the next frame. Returns `false` if no complete, valid frame is buffered.
    @inline(__always)
    private mutating func takeFrame(now: Instant) -> Bool {
        do throws(FramingError) {
            guard let frame = try decoder.nextFrame() else { return false }
            handle(frame, now: now)
            return true
        } catch {
            if case .tooLong(let length) = error, !isShakingHands { return passOver(Int(length), now: now) }
            // A TLS alert starts with its record type (0x15) and major version (3), which were read here as a length.
            if case .tooLong(let length) = error, length >> 16 == 0x1503 {
                broken("the server speaks TLS on this port (options.tls, --tls-ca)", now: now)
            } else {
                broken("the server sent an invalid frame length: \(error)", now: now)
            }
            return false
        }
    }

    /// Skips a reply that exceeds the client's size limit, reading only its header. The matching request fails, but the
    /// connection stays usable.
    ///
    /// - Returns: `false` if the header is incomplete or invalid.
    private mutating func passOver(_ length: Int, now: Instant) -> Bool {
        guard let head = decoder.skipFrame(keeping: Self.replyHeaderBytes) else { return false }
        var reader = ByteReader(decoder.buffer, in: head)
        guard let header = try? ReplyHeader(from: &reader), header.xid > 0 else {
            broken("the server sent a message of \(length) bytes that matches no request", now: now)
            return false
        }
        answered(header, &reader, tooLong: length, now: now)
        return true
    }

    private static let replyHeaderBytes = 16

    private var isShakingHands: Bool { if case .handshaking = phase { true } else { false } }

    private var isListening: Bool {
        switch phase {
        case .handshaking, .established, .closing: true
        case .idle, .waiting, .resolving, .connecting, .over: false
        }
    }

    private mutating func handle(_ frame: Range<Int>, now: Instant) {
        var reader = ByteReader(decoder.buffer, in: frame)
        do throws(DecodingError) {
            if case .handshaking(let sentAt, _) = phase {
                if login != nil { return try loginAnswered(&reader, sentAt: sentAt, now: now) }
                return handshakeAnswered(try ConnectResponse(from: &reader), sentAt: sentAt, now: now)
            }
            let header = try ReplyHeader(from: &reader)
            if header.xid < 0, header.error == .saslRequired { return identityDemanded() }
            switch header.xid {
            case ReservedXid.notification: notified(try WatcherEvent(from: &reader), header)
            case ReservedXid.ping: pingAnswered(header, now: now)
            case ReservedXid.auth: authenticationAnswered(header, reader, now: now)
            case ReservedXid.setWatches: setWatchesAnswered(header, reader, now: now)
            case ReservedXid.confirmation: confirmationAnswered(header, reader, now: now)
            case ReservedXid.heartbeat:
                if !hangs.heartbeatAnswered(now: now) { breakConnection("unexpected heartbeat reply", now: now) }
            default: answered(header, &reader, tooLong: nil, now: now)
            }
        } catch {
            broken("the server sent a message that cannot be read: \(error)", now: now)
        }
    }

    /// Drops the connection after a protocol violation, because no further data on it can be trusted.
    private mutating func broken(_ reason: String, now: Instant) {
        if isShakingHands { breakHandshake(reason, now: now) } else { breakConnection(reason, now: now) }
    }

    // MARK: Replies to ordinary requests

    /// Matches a reply with the oldest request in flight, and completes that request.
    ///
    /// - Parameter tooLong: the length of the reply if it was oversized and only its header was read, otherwise `nil`.
    private mutating func answered(_ header: ReplyHeader, _ reader: inout ByteReader, tooLong: Int?, now: Instant) {
        guard let request = requests.match(xid: header.xid) else {
            let expected = requests.sent.first.map { String($0.xid) } ?? "none"
            return breakConnection("reply out of order: found xid \(header.xid), expected \(expected)", now: now)
        }
        saw(header.zxid)
        hasBeenAnswered = true
        hangs.answered(sentAt: request.sentAt, now: now)
        if request.operation.reachesLeader, !isReadOnly, LeaderProof.isGiven(by: header, reader, to: request.operation)
        {
            hold.answered(sentAt: request.sentAt, now: now)
            keepAlive.writeProved(sentAt: request.sentAt)
        }
        if header.error == .badArguments, let refusal = SizeRefusal(header, reader) {
            return refused(request, refusal, now: now)
        }
        requests.silentLimit.answered(request.bytes)
        if let interest = request.interest {
            settle(interest, header.error, isWanted: request.purpose == .caller && tooLong == nil, now: now)
        }
        switch request.purpose {
        case .nobody: break
        case .nextRead: if header.error != .ok { requests.refuseNextRead(header.error, into: &actions) }
        case .caller:
            if let tooLong, header.error == .ok {
                let reason = TooLong.answer(tooLong, limit: options.maximumAnswerBytes)
                requests.fail(request, RequestFailure(tooLong: reason), into: &actions)
            } else {
                actions.append(request.completion(header, &reader))
            }
        case .removal(let path, let removal):
            if header.error == .ok {
                for watcher in watches.removed(removal, at: path) { actions.append(.endWatch(watcher, .noWatcher)) }
            }
            actions.append(request.completion(header, &reader))
        case .close: return end(.closedByClient)
        }
        if header.error == .sessionExpired { end(.expiredAtServer) }
        if header.error == .saslRequired { identityDemanded() }
    }

    /// Fails a request that the server rejected as too large. The connection stays open.
    private mutating func refused(_ request: SentRequest, _ refusal: SizeRefusal, now: Instant) {
        if let interest = request.interest { settle(interest, .badArguments, isWanted: false, now: now) }
        let failure = RequestFailure(tooLong: TooLong.forServer(refusal, sentBytes: request.bytes))
        requests.fail(request, failure, into: &actions)
    }

    private mutating func settle(_ interest: WatchInterest, _ error: ZooKeeperError.Code, isWanted: Bool, now: Instant)
    {
        watches.answered(interest, error, isWanted: isWanted)
        if let unwanted = watches.takeUnwanted(at: interest.path) { removeAtServer(unwanted, now: now) }
    }

    /// Records the zxid of a reply. Unlike a watch event, a reply implies that the client has been told of all watched
    /// changes up to that zxid.
    private mutating func saw(_ zxid: Zxid) {
        guard zxid > lastZxidAnswered else { return }
        lastZxidAnswered = zxid
        if zxid > lastZxidSeen { lastZxidSeen = zxid }
    }

    // MARK: Watch events and replies with reserved xids

    private mutating func notified(_ event: WatcherEvent, _ header: ReplyHeader) {
        // Leave `lastZxidAnswered` unchanged, because other events of the same transaction may still be in flight.
        lastZxidSeen = max(lastZxidSeen, header.zxid)
        // Ignore the remaining event types, which client libraries use only internally.
        guard let kind = WatchEvent.Kind(rawValue: event.type) else { return }
        let watchers = watches.fired(kind, at: event.path)
        guard !watchers.isEmpty else { return }
        let zxid = header.zxid > .zero ? header.zxid : nil
        let seen = WatchEvent(kind, path: chroot.visible(event.path).text, zxid: zxid)
        for watcher in watchers { actions.append(.fire(watcher, seen)) }
    }

    private mutating func pingAnswered(_ header: ReplyHeader, now: Instant) {
        guard let sentAt = keepAlive.pingAnswered() else { return breakConnection("unexpected ping reply", now: now) }
        hasBeenAnswered = true
        // Only a successful reply extends the hold window. A reply may instead report that the session has expired.
        if header.error == .sessionExpired { end(.expiredAtServer) }
        if header.error == .ok, !isReadOnly { hold.answered(sentAt: sentAt, now: now) }
    }

    /// Handles the reply to the ``PingConfirmation`` request. Any reply other than the expected one means that the
    /// server does not confirm pings.
    private mutating func confirmationAnswered(_ header: ReplyHeader, _ body: ByteReader, now: Instant) {
        guard keepAlive.confirmationAnswered() else {
            return breakConnection("unexpected reply: no such request is pending", now: now)
        }
        if PingConfirmation.isGiven(header, body) { hold.confirmed() }
    }

    private mutating func authenticationAnswered(_ header: ReplyHeader, _ body: ByteReader, now: Instant) {
        guard let answer = authentication.answered() else {
            return breakConnection("unexpected auth reply", now: now)
        }
        guard header.error == .ok else {
            let refusal = SizeRefusal(header, body).map { TooLong.forServer($0, sentBytes: $0.bytes) }
            let reason = refusal ?? "the server refused the credentials (\(header.error))"
            if let waiter = answer.waiter {
                let outcome = refusal.map { RequestOutcome.failed(RequestFailure(tooLong: $0, .authenticationFailed)) }
                actions.append(.complete(waiter, outcome ?? .refused(.authenticationFailed)))
            }
            return end(SessionEnd(.authenticationFailed, reason: reason))
        }
        if let waiter = answer.waiter { actions.append(.complete(waiter, .reply(.none))) }
    }

    private mutating func setWatchesAnswered(_ header: ReplyHeader, _ body: ByteReader, now: Instant) {
        guard let chunk = watches.rearmAnswered() else {
            return breakConnection("unexpected setWatches reply", now: now)
        }
        saw(header.zxid)
        if header.error == .ok { return }
        guard let refusal = SizeRefusal(header, body), refusal.limit < chunk.frameBytes else {
            return breakConnection("the server did not restore the watches (\(header.error))", now: now)
        }
        // Resend the watches in smaller requests with the original zxid, so that the server reports all changes since
        // then.
        let (parts, gone) = watches.divide(chunk, limitBytes: refusal.limit)
        for part in parts { arm(part) }
        for watcher in gone { actions.append(.endWatch(watcher, .badArguments)) }
    }
}
