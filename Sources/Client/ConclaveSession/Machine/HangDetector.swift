import ConclaveCore

/// Tells a server that hangs from one that is busy or far away, for a client that has others to go to.
///
/// ```
/// listening ─ silence ─▶ heartbeat ─ no answer ─▶ check the server ─ no answer ─▶ check the others ─ one answers ─▶ leave
/// ```
///
/// Silence on a connection proves nothing: Apache's servers answer in order, behind a write that may wait for a slow disk. A check
/// is a four-letter word on a connection of its own, which every server that runs answers at once. And the server is only left
/// while another one does answer, or the fault may lie with this client's machine or network.
struct HangDetector: Sendable {
    enum Order: Equatable {
        case heartbeat
        /// Of the present server, or of the one so many places behind it in the list.
        case check(id: UInt32, step: Int)
        case leave(step: Int)
    }

    private struct Check: Sendable {
        /// Of the check of the present server; those of the others follow.
        let id: UInt32
        let began: Instant
        var askedOthers = 0
        var witness: Int?
    }

    private enum Stage: Sendable {
        case off, listening, suspecting
        case checking(Check)
    }

    /// Together 1.1 s of silence. A server that pauses for 0.7 s is never left.
    private static let (quietMilliseconds, answerMilliseconds, checkMilliseconds): (Int64, Int64, Int64) = (
        400, 250, 450
    )
    /// How long each check has for itself, and how many other servers are asked.
    private static let (headStartMilliseconds, witnessLimit) = (Int64(150), 4)
    /// A tunnel may have one queue for all connections, so that a check waits behind the client's own requests: at 1 Mbit/s.
    private static let uploadedBytesPerMillisecond = 125
    /// How long a driver waits for the answer to a check.
    static let longestCheckMilliseconds: Int64 = 5_000

    private(set) var deadline = Instant.distantFuture
    private var stage = Stage.off
    private var others = 0
    private var nextID: UInt32 = 0
    private var heardAt = Instant.start
    private var isConnecting = true
    private var heartbeatSentAt: Instant?
    /// The shortest time in which the server has answered; 0 while a session is asked for.
    private var roundTripMilliseconds: Int64 = 0
    /// Checks in a row that have shown no hang. Each doubles the pause, or a slow server would be flooded with them.
    private var acquittals = 0
    /// Attempts that were given up since the last session. Each doubles the time, or a distant server would never be reached.
    private var abandoned = 0

    // MARK: Events

    /// - Parameter others: how many servers there are besides.
    mutating func dialled(others: Int, now: Instant) {
        (self.others, isConnecting, heartbeatSentAt, roundTripMilliseconds) = (others, true, nil, 0)
        (heardAt, acquittals) = (now, 0)
        enter(others > 0 ? .suspecting : .off, for: Self.answerMilliseconds << abandoned, now: now)
    }

    mutating func established(askedAt: Instant, now: Instant) {
        (isConnecting, abandoned) = (false, 0)
        roundTripMilliseconds = min(now.milliseconds(since: askedAt), 1_000)
    }

    mutating func stop() { (stage, deadline) = (.off, .distantFuture) }

    mutating func heard(now: Instant) {
        if case .off = stage { return }
        (heardAt, acquittals) = (now, 0)
        enter(.listening, for: Self.quietMilliseconds, now: now)
    }

    mutating func answered(sentAt: Instant, now: Instant) {
        guard roundTripMilliseconds > 0 else { return }
        roundTripMilliseconds = min(roundTripMilliseconds, now.milliseconds(since: sentAt))
    }

    /// - Returns: whether one was awaited.
    mutating func heartbeatAnswered(now: Instant) -> Bool {
        guard let sentAt = heartbeatSentAt.take() else { return false }
        answered(sentAt: sentAt, now: now)
        return true
    }

    /// A server has answered a check.
    ///
    /// - Parameter sentBytes: of the requests that the present server has not answered.
    mutating func checked(_ id: UInt32, sentBytes: Int, now: Instant) {
        guard case .checking(var check) = stage, id &- check.id <= check.askedOthers else { return }
        guard id != check.id else { return acquit(now: now) }
        guard check.witness == nil else { return }
        check.witness = Int(id &- check.id)
        stage = .checking(check)
        // What has delayed this answer may delay the other one, too.
        let patience =
            isConnecting ? Self.answerMilliseconds << abandoned : Self.checkMilliseconds + 4 * roundTripMilliseconds
        let upload = Int64(sentBytes / Self.uploadedBytesPerMillisecond)
        deadline = max(
            check.began.advanced(byMilliseconds: upload),
            check.began.advanced(byMilliseconds: patience),
            now.advanced(byMilliseconds: now.milliseconds(since: check.began) / 2))
    }

    /// To be called at ``deadline``. Each stage counts from when it began, so that a client that has paused itself blames nobody.
    ///
    /// - Parameters:
    ///   - awaitsAnswer: the server owes one.
    ///   - idleMilliseconds: after how long a client that awaits nothing sends a heartbeat; `nil` if none may be sent.
    mutating func tick(awaitsAnswer: Bool, idleMilliseconds: Int64?, now: Instant) -> Order? {
        switch stage {
        case .off: return nil
        case .listening:
            let isDue = idleMilliseconds.map { awaitsAnswer || now.milliseconds(since: heardAt) >= $0 } ?? false
            guard isDue || awaitsAnswer || heartbeatSentAt != nil else {
                enter(.listening, for: Self.quietMilliseconds, now: now)
                return nil
            }
            enter(.suspecting, for: Self.answerMilliseconds + 2 * roundTripMilliseconds, now: now)
            guard isDue, heartbeatSentAt == nil else { return nil }
            heartbeatSentAt = now
            return .heartbeat
        case .suspecting:
            let check = Check(id: nextID, began: now)
            nextID &+= UInt32(Self.witnessLimit + 1)
            enter(.checking(check), for: Self.headStartMilliseconds + 2 * roundTripMilliseconds, now: now)
            return .check(id: check.id, step: 0)
        case .checking(let check): return goOn(with: check, now: now)
        }
    }

    private mutating func goOn(with check: consuming Check, now: Instant) -> Order? {
        if let step = check.witness {
            if isConnecting { abandoned = min(abandoned + 1, 6) }
            stop()
            return .leave(step: step)
        }
        guard check.askedOthers < min(others, Self.witnessLimit) else {
            acquit(now: now)
            return nil
        }
        check.askedOthers += 1
        let isLast = check.askedOthers == min(others, Self.witnessLimit)
        let (id, step) = (check.id &+ UInt32(check.askedOthers), check.askedOthers)
        enter(.checking(check), for: isLast ? 1_000 + 4 * roundTripMilliseconds : Self.headStartMilliseconds, now: now)
        return .check(id: id, step: step)
    }

    private mutating func acquit(now: Instant) {
        acquittals = min(acquittals + 1, 5)
        enter(.suspecting, for: Self.answerMilliseconds << acquittals, now: now)
    }

    private mutating func enter(_ next: Stage, for milliseconds: Int64, now: Instant) {
        if case .off = next { return stop() }
        (stage, deadline) = (next, now.advanced(byMilliseconds: milliseconds))
    }
}
