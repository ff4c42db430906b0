import ConclaveCore

/// Computes the time until which the client can be sure that its session has not expired.
///
/// ```
/// validUntil = earliest possible restart of the leader's expiry timer + negotiated timeout − margin
/// ```
///
/// Only the leader expires sessions. It restarts a session's timer when it learns of a request, which is always after
/// the client sent that request. The window therefore starts at the send time of the latest request that is known to
/// have reached the leader:
///
/// | Reply received for | Request known to have reached the leader |
/// |---|---|
/// | the connect request | that request |
/// | a ping or write, on a server that gives a ``PingConfirmation`` | that request |
/// | a ping or write, on any other server | the latest ping or write answered half a tick before this one was sent |
/// | a read, a sync, or a write without ``LeaderProof`` | none, because a partitioned server also sends such replies |
///
/// The third row covers Apache's followers. They answer pings locally and report active sessions only when the leader
/// asks, every half tick. If a follower crashes in between, the leader never learns of the activity. While the client
/// pings on time, this rule shortens the window by up to a third of the timeout plus half a tick. After the client has
/// paused, it shortens the window by the length of the pause.
///
/// No client-side rule covers an Apache follower that has lost its leader, which keeps replying for `tickTime ×
/// syncLimit`, or an Apache leader that has lost its followers.
///
/// If the user has configured a margin, every answered ping or write extends the window immediately.
package struct HoldWindow: Equatable, Sendable {
    /// A request that the server has answered but may not have reported to the leader yet.
    private struct UnreportedRequest: Equatable, Sendable {
        let sentAt: Instant
        let answeredAt: Instant
    }

    /// The user's margin in milliseconds, or `nil` to use ``defaultMargin(timeoutMilliseconds:)``.
    private let chosenMargin: Int64?
    /// The earliest time at which the leader can have last restarted the session's expiry timer.
    private var countedFrom: Instant?
    private var timeoutMilliseconds: Int64 = 0
    /// Whether the current server has promised to answer a ping only after the leader has learned of it.
    private(set) var isConfirming = false
    /// Whether any server of this session has made that promise, which only Conclave's servers do.
    private(set) var wasEverConfirmed = false
    /// At most two requests, in reply order. The older one counts for the window after half a tick has passed, and the
    /// newer one then takes its place.
    private var unreported: [UnreportedRequest] = []
    /// Whether the session has ended or is being closed. If so, replies no longer extend the window.
    private var hasEnded = false

    package init(marginMilliseconds: Int64?) { chosenMargin = marginMilliseconds }

    /// Returns a twentieth of the timeout, but at least 10 ms. Clock drift between hosts needs far less than that, and
    /// the remainder allows for scheduling delays.
    package static func defaultMargin(timeoutMilliseconds: Int64) -> Int64 { max(timeoutMilliseconds / 20, 10) }

    /// Estimates an upper bound for half of the server's `tickTime`, which the protocol does not reveal.
    ///
    /// By default, servers grant no timeout shorter than two ticks. A tick is also assumed to last at most 4 s, which
    /// is longer than the default of 3 s.
    package static func halfTick(timeoutMilliseconds: Int64) -> Int64 { min(timeoutMilliseconds / 4, 2_000) }

    /// Records that the session has a new connection, whose server is not yet known to confirm pings.
    package mutating func connected(timeoutMilliseconds: Int32) {
        self.timeoutMilliseconds = Int64(timeoutMilliseconds)
        isConfirming = false
        unreported = []
    }

    /// Extends the window, because a request sent at `sentAt` is known to have reached the leader.
    package mutating func proved(sentAt: Instant) {
        if !hasEnded { countedFrom = max(countedFrom ?? sentAt, sentAt) }
    }

    /// Records that the current server answers pings and writes only after the leader has learned of them. This also
    /// applies to the earlier replies on this connection.
    package mutating func confirmed() {
        (isConfirming, wasEverConfirmed) = (true, true)
        for request in unreported { proved(sentAt: request.sentAt) }
        unreported = []
    }

    /// Records the reply to a ping or write that was sent at `sentAt`.
    package mutating func answered(sentAt: Instant, now: Instant) {
        guard chosenMargin == nil, !isConfirming else { return proved(sentAt: sentAt) }
        let halfTick = Self.halfTick(timeoutMilliseconds: timeoutMilliseconds)
        if let reported = unreported.lastIndex(where: { sentAt.milliseconds(since: $0.answeredAt) >= halfTick }) {
            proved(sentAt: unreported[reported].sentAt)
            unreported.removeFirst(reported + 1)
        }
        if unreported.count == 2 { unreported.removeLast() }
        unreported.append(UnreportedRequest(sentAt: sentAt, answeredAt: now))
    }

    /// Closes the window permanently. Later replies do not reopen it.
    package mutating func end() {
        countedFrom = nil
        hasEnded = true
    }

    /// The time from which the client must assume that its session may have expired. It is `.start` if the window has
    /// never been open or the session has ended.
    package var validUntil: Instant {
        guard let countedFrom else { return .start }
        let margin = chosenMargin ?? Self.defaultMargin(timeoutMilliseconds: timeoutMilliseconds)
        return countedFrom.advanced(byMilliseconds: timeoutMilliseconds - margin)
    }
}
