import ConclaveCore

/// Until when this client may believe that its session lives.
///
/// ```
/// validUntil = when the servers began to count at the earliest + negotiated timeout − margin
/// ```
///
/// Only the leader ends sessions. It begins to count anew when it hears of one, and that is after the client has sent
/// something. So the window counts from the sending of a request of which the leader has surely heard:
///
/// | What was answered | Of what the leader has heard then |
/// |---|---|
/// | the request for the session | of it |
/// | a ping or a write, if the server confirms them (``PingConfirmation``) | of it |
/// | a ping or a write on another server | of the latest one that was answered half a tick before this one was sent |
/// | a read, a sync, or a write whose answer is no ``LeaderProof`` | of nothing: a cut-off server gives such answers too |
///
/// The third row is for Apache's followers. They answer by themselves, and tell their leader of the sessions that they have
/// heard of when it asks, every half tick. A follower that ends in between has told nobody. While the client sends pings in
/// time, this costs up to a third of the timeout and half a tick; after a pause, as much as the pause.
///
/// No rule for the client covers an Apache follower without its leader, which goes on answering for `tickTime × syncLimit`, or
/// an Apache leader without its followers.
///
/// With a margin of the user's every answered ping or write counts by itself.
package struct HoldWindow: Equatable, Sendable {
    /// A request that was answered, of which the leader may not have heard.
    private struct Untold: Equatable, Sendable {
        let sentAt: Instant
        let answeredAt: Instant
    }

    /// `nil`: ``defaultMargin(timeoutMilliseconds:)``.
    private let chosenMargin: Int64?
    /// No server begins to count before this.
    private var countedFrom: Instant?
    private var timeoutMilliseconds: Int64 = 0
    /// Whether the present server confirms pings.
    private(set) var isConfirming = false
    /// At most two, in the order of their answers: the older one waits for its half tick, the newer one comes next.
    private var untold: [Untold] = []
    /// The session is over, or has been told to end: no answer proves it any more.
    private var hasEnded = false

    package init(marginMilliseconds: Int64?) { chosenMargin = marginMilliseconds }

    /// A twentieth of the timeout, at least 10 ms: clocks of machines differ by far less, the rest is for scheduling.
    package static func defaultMargin(timeoutMilliseconds: Int64) -> Int64 { max(timeoutMilliseconds / 20, 10) }

    /// The longest half tick that a server with this timeout is expected to have; the protocol does not tell it.
    ///
    /// Servers grant no timeout below two ticks, unless they are told to. And a tick is taken to have 4 s at the most, twice
    /// the default.
    package static func halfTick(timeoutMilliseconds: Int64) -> Int64 { min(timeoutMilliseconds / 4, 2_000) }

    /// Whether it matters what the answers of the present server mean.
    var asksForConfirmation: Bool { chosenMargin == nil }

    /// Another server has taken the session. Nothing is known of it.
    package mutating func connected(timeoutMilliseconds: Int32) {
        self.timeoutMilliseconds = Int64(timeoutMilliseconds)
        isConfirming = false
        untold = []
    }

    /// The leader has heard of a request sent at that moment.
    package mutating func proved(sentAt: Instant) {
        if !hasEnded { countedFrom = max(countedFrom ?? sentAt, sentAt) }
    }

    /// The present server confirms pings and writes, and did so from the beginning of the connection.
    package mutating func confirmed() {
        isConfirming = true
        for request in untold { proved(sentAt: request.sentAt) }
        untold = []
    }

    /// A ping or a write sent at that moment has been answered.
    package mutating func answered(sentAt: Instant, now: Instant) {
        guard chosenMargin == nil, !isConfirming else { return proved(sentAt: sentAt) }
        let halfTick = Self.halfTick(timeoutMilliseconds: timeoutMilliseconds)
        if let told = untold.lastIndex(where: { sentAt.milliseconds(since: $0.answeredAt) >= halfTick }) {
            proved(sentAt: untold[told].sentAt)
            untold.removeFirst(told + 1)
        }
        if untold.count == 2 { untold.removeLast() }
        untold.append(Untold(sentAt: sentAt, answeredAt: now))
    }

    /// Nothing is held any more, whatever answers still come.
    package mutating func end() {
        countedFrom = nil
        hasEnded = true
    }

    /// The first moment at which nothing may be believed; `.start` if there never was anything to believe.
    package var validUntil: Instant {
        guard let countedFrom else { return .start }
        let margin = chosenMargin ?? Self.defaultMargin(timeoutMilliseconds: timeoutMilliseconds)
        return countedFrom.advanced(byMilliseconds: timeoutMilliseconds - margin)
    }
}
