import ConclaveCore

/// Distinguishes a hung server from a busy or distant one, so that a client with other servers can fail over early.
///
/// ```
/// listening ─ silence ─▶ heartbeat ─ no reply ─▶ check server ─ no reply ─▶ check others ─ one replies ─▶ leave
/// ```
///
/// Silence on a connection proves nothing, because Apache's servers reply in order and a write may be waiting for a
/// slow disk. The detector therefore makes a *check*: a separate connection, to which any running server reacts
/// immediately and without a TLS handshake. The client leaves its server only if another server (the *witness*) does answer a check.
/// Otherwise the fault may lie with the client's own host or network.
///
/// Conclave's servers answer a heartbeat ahead of waiting writes. If such a server answers three checks but not the
/// heartbeat before them, the connection itself is dead, for example because a firewall has forgotten it.
struct HangDetector: Sendable {
    enum Action: Equatable {
        case heartbeat
        /// Check the server that is `step` positions after the current server in the host list. Step 0 is the current
        /// server.
        case check(id: UInt32, step: Int)
        case leave(step: Int)
    }

    private struct Check: Sendable {
        /// The id of the check sent to the current server. Checks sent to other servers use the ids that follow it.
        let id: UInt32
        let began: Instant
        var askedOthers = 0
        var witness: Int?
    }

    private enum Stage: Sendable {
        case off, listening, suspecting
        case checking(Check)
    }

    /// The timeouts of the listening, suspecting and checking stages. They add up to 1.1 s of silence. The client never
    /// leaves a server that pauses for only 0.7 s.
    private static let (quietMilliseconds, answerMilliseconds, checkMilliseconds): (Int64, Int64, Int64) = (
        400, 250, 450
    )
    /// The delay before the next server is checked, and the maximum number of other servers to check.
    private static let (headStartMilliseconds, witnessLimit) = (Int64(150), 4)
    /// The assumed upload speed, 1 Mbit/s. A tunnel may share one queue between all connections, so a check needs extra
    /// time in case it is queued behind the client's own requests.
    private static let uploadedBytesPerMillisecond = 125
    /// The time after which an unanswered heartbeat counts against a connection. TCP retransmits three times in it.
    private static let silenceMilliseconds: Int64 = 1_500
    /// How long a driver waits for the answer to a check.
    static let longestCheckMilliseconds: Int64 = 5_000

    private(set) var deadline = Instant.distantFuture
    private var stage = Stage.off
    private var others = 0
    private var nextID: UInt32 = 0
    private var heardAt = Instant.start
    private var isConnecting = true
    private var heartbeatSentAt: Instant?
    /// The shortest round-trip time measured on this connection. It is 0 during the handshake.
    private var roundTripMilliseconds: Int64 = 0
    /// The number of consecutive checks that found no hang. Each one doubles the delay before the next check, so that a
    /// slow server is not flooded with checks.
    private var falseAlarms = 0
    /// The number of connection attempts abandoned since the last successful handshake. Each one doubles the time
    /// allowed for the next attempt, so that a distant server is reached eventually.
    private var abandoned = 0

    /// The time that a slow link may need to carry requests of this total size.
    static func uploadMilliseconds(ofBytes count: Int) -> Int64 { Int64(count / uploadedBytesPerMillisecond) }

    // MARK: Events

    /// Starts monitoring a new connection attempt.
    ///
    /// - Parameter others: the number of other servers to fail over to. If it is 0, detection is off.
    mutating func dialled(others: Int, now: Instant) {
        (self.others, isConnecting, heartbeatSentAt, roundTripMilliseconds) = (others, true, nil, 0)
        (heardAt, falseAlarms) = (now, 0)
        enter(others > 0 ? .suspecting : .off, for: Self.answerMilliseconds << abandoned, now: now)
    }

    mutating func established(askedAt: Instant, now: Instant) {
        (isConnecting, abandoned) = (false, 0)
        roundTripMilliseconds = min(now.milliseconds(since: askedAt), 1_000)
        heardAt = now
        enter(others > 0 ? .listening : .off, for: Self.quietMilliseconds, now: now)
    }

    mutating func stop() { (stage, deadline) = (.off, .distantFuture) }

    mutating func heard(now: Instant) {
        if case .off = stage { return }
        (heardAt, falseAlarms) = (now, 0)
        enter(.listening, for: Self.quietMilliseconds, now: now)
    }

    mutating func answered(sentAt: Instant, now: Instant) {
        guard roundTripMilliseconds > 0 else { return }
        roundTripMilliseconds = min(roundTripMilliseconds, now.milliseconds(since: sentAt))
    }

    /// Records that a heartbeat is sent, unless one is outstanding. Returns whether to send it.
    mutating func beginHeartbeat(now: Instant) -> Bool {
        guard heartbeatSentAt == nil else { return false }
        heartbeatSentAt = now
        return true
    }

    /// Records a heartbeat reply, and returns the heartbeat's send time; `nil` if none was outstanding.
    mutating func heartbeatAnswered(now: Instant) -> Instant? {
        guard let sentAt = heartbeatSentAt.take() else { return nil }
        answered(sentAt: sentAt, now: now)
        return sentAt
    }

    /// Records that a server has answered the check with this id.
    ///
    /// - Parameters:
    ///   - sentBytes: the total size of the requests that the current server has not answered yet.
    ///   - isConclave: whether the current server is known to be one of Conclave's.
    mutating func checked(_ id: UInt32, sentBytes: Int, isConclave: Bool, now: Instant) {
        guard case .checking(var check) = stage, id &- check.id <= check.askedOthers else { return }
        let upload = Self.uploadMilliseconds(ofBytes: sentBytes)
        guard id != check.id else {
            guard isConclave, falseAlarms >= 2, let heartbeatSentAt,
                now.milliseconds(since: heartbeatSentAt) > Self.silenceMilliseconds + upload
            else { return recordFalseAlarm(now: now) }
            check.witness = check.witness ?? 1
            return enter(.checking(check), for: 0, now: now)
        }
        guard check.witness == nil else { return }
        check.witness = Int(id &- check.id)
        stage = .checking(check)
        // Whatever delayed the witness's reply may also delay the current server's reply, so allow time for that.
        let patience =
            isConnecting ? Self.answerMilliseconds << abandoned : Self.checkMilliseconds + 4 * roundTripMilliseconds
        deadline = max(
            check.began.advanced(byMilliseconds: upload),
            check.began.advanced(byMilliseconds: patience),
            now.advanced(byMilliseconds: now.milliseconds(since: check.began) / 2))
    }

    /// Advances to the next stage. Call this when ``deadline`` has passed. Each stage's timeout starts when the stage
    /// is entered, so that a pause of the client process is not blamed on the server.
    ///
    /// - Parameters:
    ///   - awaitsAnswer: whether the client is waiting for a reply from the server.
    ///   - idleMilliseconds: how long an idle client waits before it sends a heartbeat, or `nil` if heartbeats are not
    ///     allowed.
    mutating func tick(awaitsAnswer: Bool, idleMilliseconds: Int64?, now: Instant) -> Action? {
        switch stage {
        case .off: return nil
        case .listening:
            let isDue = idleMilliseconds.map { awaitsAnswer || now.milliseconds(since: heardAt) >= $0 } ?? false
            guard isDue || awaitsAnswer || heartbeatSentAt != nil else {
                enter(.listening, for: Self.quietMilliseconds, now: now)
                return nil
            }
            enter(.suspecting, for: Self.answerMilliseconds + 2 * roundTripMilliseconds, now: now)
            return isDue && beginHeartbeat(now: now) ? .heartbeat : nil
        case .suspecting:
            let check = Check(id: nextID, began: now)
            nextID &+= UInt32(Self.witnessLimit + 1)
            enter(.checking(check), for: Self.headStartMilliseconds + 2 * roundTripMilliseconds, now: now)
            return .check(id: check.id, step: 0)
        case .checking(let check): return proceed(with: check, now: now)
        }
    }

    private mutating func proceed(with check: consuming Check, now: Instant) -> Action? {
        if let step = check.witness {
            if isConnecting { abandoned = min(abandoned + 1, 6) }
            stop()
            return .leave(step: step)
        }
        guard check.askedOthers < min(others, Self.witnessLimit) else {
            recordFalseAlarm(now: now)
            return nil
        }
        check.askedOthers += 1
        let isLast = check.askedOthers == min(others, Self.witnessLimit)
        let (id, step) = (check.id &+ UInt32(check.askedOthers), check.askedOthers)
        enter(.checking(check), for: isLast ? 1_000 + 4 * roundTripMilliseconds : Self.headStartMilliseconds, now: now)
        return .check(id: id, step: step)
    }

    private mutating func recordFalseAlarm(now: Instant) {
        falseAlarms = min(falseAlarms + 1, 5)
        enter(.suspecting, for: Self.answerMilliseconds << falseAlarms, now: now)
    }

    private mutating func enter(_ next: Stage, for milliseconds: Int64, now: Instant) {
        if case .off = next { return stop() }
        (stage, deadline) = (next, now.advanced(byMilliseconds: milliseconds))
    }
}
