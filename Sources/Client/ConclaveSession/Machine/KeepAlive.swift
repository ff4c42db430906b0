import ConclaveCore

/// The timers derived from the session timeout: when to ping, when to leave a silent or lagging server, and when to
/// treat the session as expired.
struct KeepAlive: Sendable {
    /// The progress of the ``PingConfirmation`` request, which is sent at most once per connection.
    private enum Confirmation { case none, wanted, asked }

    private struct Ping {
        let sentAt: Instant
        /// When the reply to a later heartbeat first showed that the server has read this ping.
        var readAt: Instant?
    }

    /// The maximum number of unanswered pings.
    private static var pingLimit: Int { 8 }

    var timeoutMilliseconds: Int32
    /// The unanswered pings.
    private var pings: [Ping] = []
    /// When the client last wanted to learn whether the server holds a ping back.
    private var askedAt = Instant.start
    private var confirmation = Confirmation.none
    /// The send time of the latest ping, or of a later write whose reply showed that the session is alive.
    private var lastProofSentAt = Instant.start
    private let pingsOften: Bool
    private var lastReceivedAt = Instant.start
    /// The time at which data last arrived on an established connection.
    private(set) var lastHeardAt = Instant.start
    /// The time at which the client began looking for a server, either at startup or after losing a connection.
    private(set) var searchBegan = Instant.start

    init(timeoutMilliseconds: Int32, pingsOften: Bool = false) {
        (self.timeoutMilliseconds, self.pingsOften) = (timeoutMilliseconds, pingsOften)
    }

    /// How long a connection may stay silent before the client drops it. This is two thirds of the session timeout,
    /// which leaves a third for finding another server.
    var readTimeoutMilliseconds: Int64 { Int64(timeoutMilliseconds) * 2 / 3 }

    /// The interval between pings: a third of the session timeout minus one second, or a tenth with `pingsOften`,
    /// clamped to between 1 and 10 s. For timeouts of up to 3 s it is simply a third of the timeout.
    private var pingMilliseconds: Int64 {
        let third = Int64(timeoutMilliseconds) / 3
        let wanted = pingsOften ? Int64(timeoutMilliseconds) / 10 : third - 1_000
        return min(third <= 1_000 ? max(third, 1) : max(wanted, 1_000), 10_000)
    }

    /// The time at which a disconnected client treats its session as expired, although no server has said so. This is
    /// the session timeout plus a third, measured from the last contact. If the client noticed the lost connection
    /// late, it still gets two thirds of the timeout to reconnect.
    var expiry: Instant {
        let silence = lastHeardAt.advanced(byMilliseconds: Int64(timeoutMilliseconds) * 4 / 3)
        return max(silence, searchBegan.advanced(byMilliseconds: readTimeoutMilliseconds))
    }

    var readDeadline: Instant { lastReceivedAt.advanced(byMilliseconds: readTimeoutMilliseconds) }

    var pingDeadline: Instant {
        guard pings.count < Self.pingLimit else { return .distantFuture }
        return lastProofSentAt.advanced(byMilliseconds: pingMilliseconds)
    }

    /// Returns since when the server has sent nothing although it owes a reply, or `nil` if it owes none.
    ///
    /// - Parameter oldestRequest: when the oldest request in flight was sent.
    func silentSince(oldestRequest: Instant?) -> Instant? {
        [oldestRequest, pings.first?.sentAt].compactMap { $0 }.min().map { max($0, lastReceivedAt) }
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

    /// Postpones the next ping after the reply to a write has shown that the session is alive. Merely sending a write
    /// must not postpone it: a stream of writes that are rejected or wait for a slow disk would then suppress all
    /// pings.
    mutating func writeProved(sentAt: Instant) { lastProofSentAt = max(lastProofSentAt, sentAt) }

    mutating func sentPing(now: Instant) {
        pings.append(Ping(sentAt: now))
        lastProofSentAt = now
    }

    /// Removes the oldest unanswered ping and returns its send time, or `nil` if no ping is outstanding.
    mutating func pingAnswered() -> Instant? { pings.isEmpty ? nil : pings.removeFirst().sentAt }

    /// When a heartbeat should find out whether an unanswered ping waits at the server or on the way.
    var heartbeatDeadline: Instant {
        pings.first.map { max($0.sentAt, askedAt).advanced(byMilliseconds: pingMilliseconds / 8 + 1) } ?? .distantFuture
    }

    mutating func asked(now: Instant) { askedAt = now }

    /// Records the reply to a heartbeat, and returns whether it proves that the server lags behind its leader.
    ///
    /// A connection keeps its order, so a ping that is still unanswered was at the server from `readAt` until at least
    /// `sentAt`. Slow links and pauses add nothing to that time. Its limit is what an idle client grants a silent server.
    mutating func provesLag(heartbeatSentAt sentAt: Instant, now: Instant) -> Bool {
        for index in pings.indices where pings[index].readAt == nil && pings[index].sentAt < sentAt {
            pings[index].readAt = now
        }
        guard let readAt = pings.first?.readAt else { return false }
        return sentAt >= readAt.advanced(byMilliseconds: readTimeoutMilliseconds - pingMilliseconds)
    }

    var awaitsConfirmation: Bool { confirmation != .none }

    /// Returns `true` once on each connection that needs the ``PingConfirmation`` request.
    mutating func takeConfirmationRequest() -> Bool {
        guard confirmation == .wanted else { return false }
        confirmation = .asked
        return true
    }

    /// Records the reply to the ``PingConfirmation`` request. Returns `false` if no such request was outstanding.
    mutating func confirmationAnswered() -> Bool { exchange(&confirmation, with: .none) == .asked }
}
