import ConclaveCore

/// The timers that follow from a session's timeout: when to ping, when to give up a connection, and when the session.
struct KeepAlive: Sendable {
    /// How far the server has been asked for its ``PingConfirmation``, once on each connection.
    private enum Confirmation { case none, wanted, due, asked }

    /// More pings than this are never open at once.
    private static var pingLimit: Int { 8 }

    var timeoutMilliseconds: Int32
    /// When the unanswered pings were sent.
    private var pings: [Instant] = []
    private var confirmation = Confirmation.none
    /// When the last ping was sent, or the last write whose answer has proven the session.
    private var lastProofSentAt = Instant.start
    private let pingsOften: Bool
    private var lastReceivedAt = Instant.start
    /// When an established connection last brought something.
    private(set) var lastHeardAt = Instant.start
    /// When the search for a server began: at the start, or with the loss of a connection.
    private(set) var searchBegan = Instant.start

    /// - Parameter pingsOften: see ``SessionOptions/pingsOften``.
    init(timeoutMilliseconds: Int32, pingsOften: Bool = false) {
        (self.timeoutMilliseconds, self.pingsOften) = (timeoutMilliseconds, pingsOften)
    }

    /// After so long without a byte the connection is given up: two thirds of the timeout, so that a third is left to
    /// find another server.
    var readTimeoutMilliseconds: Int64 { Int64(timeoutMilliseconds) * 2 / 3 }

    /// After so long without sending what proves the session a ping goes out: a third of the timeout, a second earlier where that is more than
    /// a second, at the latest after ten seconds.
    private var pingMilliseconds: Int64 {
        let third = Int64(timeoutMilliseconds) / 3
        let wanted = pingsOften ? Int64(timeoutMilliseconds) / 10 : third - 1_000
        return min(third <= 1_000 ? max(third, 1) : max(wanted, 1_000), 10_000)
    }

    /// After so long without contact a session is taken for expired although no server said so: the server's own limit
    /// and a third for the search. A loss that came late leaves at least the time that a loss by silence would.
    var expiry: Instant {
        let silence = lastHeardAt.advanced(byMilliseconds: Int64(timeoutMilliseconds) * 4 / 3)
        return max(silence, searchBegan.advanced(byMilliseconds: readTimeoutMilliseconds))
    }

    var readDeadline: Instant { lastReceivedAt.advanced(byMilliseconds: readTimeoutMilliseconds) }

    var pingDeadline: Instant {
        guard pings.count < Self.pingLimit else { return .distantFuture }
        return lastProofSentAt.advanced(byMilliseconds: pingMilliseconds)
    }

    var awaitsPing: Bool { !pings.isEmpty }

    mutating func beginSearch(now: Instant) { (searchBegan, pings, confirmation) = (now, [], .none) }

    mutating func established(wantsConfirmation: Bool, now: Instant) {
        (lastReceivedAt, lastHeardAt, lastProofSentAt) = (now, now, now)
        confirmation = wantsConfirmation ? .wanted : .none
    }

    mutating func received(isEstablished: Bool, now: Instant) {
        lastReceivedAt = now
        if isEstablished { lastHeardAt = now }
    }

    /// A ping or a write goes out. Only now does it matter what its answer means. Nothing is asked earlier: some servers end
    /// the session of a client that asks before it has proven who it is.
    mutating func sentProof() { if confirmation == .wanted { confirmation = .due } }

    /// A write postpones the next ping only once its answer has proven the session. A stream of writes that are refused,
    /// or that wait for a slow disk, would otherwise leave the session without any proof.
    mutating func writeProved(sentAt: Instant) { lastProofSentAt = max(lastProofSentAt, sentAt) }

    mutating func sentPing(now: Instant) {
        pings.append(now)
        lastProofSentAt = now
        sentProof()
    }

    /// - Returns: when the ping was sent; `nil` if none was.
    mutating func pingAnswered() -> Instant? { pings.isEmpty ? nil : pings.removeFirst() }

    /// - Returns: whether to ask the server now.
    mutating func takeConfirmationRequest() -> Bool {
        guard confirmation == .due else { return false }
        confirmation = .asked
        return true
    }

    /// - Returns: whether the server was asked.
    mutating func confirmationAnswered() -> Bool { exchange(&confirmation, with: .none) == .asked }
}
