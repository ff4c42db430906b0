import ConclaveCore

/// Decides when one session retries the failed items of one queue, once their pauses are over.
///
/// While the session's deliveries fail, the items get their turns one at a time, and each turn that is not followed by a
/// success doubles the interval. An outage therefore uses up only a few deliveries. A success releases all items.
///
/// The backoff binds only this session. If items leave the queue meanwhile, other clients can do the work. The
/// session then gives up the claims with which it has kept the items from them, and leaves its next turn to them.
struct RetryBackoff<Item> {
    /// The items to release now.
    struct Release {
        var turn: Item?
        /// Whether this session may retry the item ``turn`` although its deliveries fail.
        var mayRetry = false
        var others: [Item] = []
    }

    /// The consumer's pauses, and the zxid at which the first of its unbroken series of failed deliveries began.
    private var failing: (pauses: RetryPauses, since: Zxid)?
    private var claimed: ArraySlice<Item> = []
    private var unclaimed: ArraySlice<Item> = []
    /// How many items had ever left the queue at the last reading, and at the two latest turns.
    private var departures: (read: Int32, atTurn: Int32, atTurnBefore: Int32)?
    private var handsOver = false
    /// How many turns were given since the last success.
    private var retries = 0
    private var nextRetry = Instant.start

    var isFailing: Bool { failing != nil }

    /// When to call ``release(now:)``, or `nil` if no item is held back.
    var deadline: Instant? { claimed.isEmpty && unclaimed.isEmpty ? nil : nextRetry }

    /// Returns whether an item whose last delivery began at this zxid has to wait for its turn.
    func holdsBack(deliveredAt zxid: Zxid) -> Bool { failing.map { zxid >= $0.since } ?? false }

    mutating func failed(_ pauses: RetryPauses, deliveredAt zxid: Zxid) { failing = (pauses, failing?.since ?? zxid) }

    mutating func succeeded() { (failing, departures, retries, nextRetry) = (nil, nil, 0, .start) }

    mutating func pauseEnded(of item: Item, isClaimed: Bool) {
        if isClaimed { claimed.append(item) } else { unclaimed.append(item) }
    }

    /// The driver calls this from time to time while items are held back.
    ///
    /// - Parameter count: how many items have ever left the queue.
    mutating func sawDepartures(_ count: Int32) {
        guard isFailing else { return }
        let before = departures ?? (count, count, count)
        (departures, handsOver) = ((count, before.atTurn, before.atTurnBefore), before.read != count)
    }

    /// Passes the last turn on, because another client has had its item.
    mutating func turnWasVoid() {
        (retries, nextRetry) = (max(0, retries - 1), .start)
        departures = departures.map { ($0.read, $0.atTurnBefore, $0.atTurnBefore) }
    }

    /// The driver calls this after every event.
    mutating func release(now: Instant) -> Release {
        var release = Release()
        if exchange(&handsOver, with: false) || failing == nil { release.others += exchange(&claimed, with: []) }
        guard let failing else { return Release(others: release.others + exchange(&unclaimed, with: [])) }
        guard now >= nextRetry, deadline != nil else { return release }
        release.turn = claimed.count > unclaimed.count ? claimed.popFirst() : unclaimed.popFirst()
        release.mayRetry = departures?.read == departures?.atTurn
        departures = departures.map { ($0.read, $0.read, $0.atTurn) }
        retries += 1
        nextRetry = now.advanced(by: failing.pauses.interval(afterRetries: retries))
        return release
    }
}
