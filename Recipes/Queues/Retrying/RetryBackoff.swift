import ConclaveCore

/// Decides when one session lets the failed items of one queue be delivered again, once their pauses are over.
///
/// While the session's deliveries fail, the items are released one at a time, and each retry that is not followed by a
/// success doubles the interval. An outage therefore uses up only a few deliveries. A success releases all of them.
struct RetryBackoff<Item> {
    /// The consumer's pauses, if its latest delivery has failed.
    private var failing: RetryPauses?
    private var overdue: ArraySlice<Item> = []
    /// How many items were released one at a time since the last success.
    private var retries = 0
    private var nextRetry = Instant.start

    var isFailing: Bool { failing != nil }

    /// When to call ``release(now:)``, or `nil` if no item is held back.
    var deadline: Instant? { overdue.isEmpty ? nil : nextRetry }

    mutating func failed(_ pauses: RetryPauses) { failing = pauses }

    mutating func succeeded() { (failing, retries, nextRetry) = (nil, 0, .start) }

    mutating func pauseEnded(of item: Item) { overdue.append(item) }

    /// Returns the items that may be delivered now. The driver calls this after every event.
    mutating func release(now: Instant) -> [Item] {
        guard let failing else { return Array(exchange(&overdue, with: [])) }
        guard now >= nextRetry, let item = overdue.popFirst() else { return [] }
        retries += 1
        nextRetry = now.advanced(by: failing.interval(afterRetries: retries))
        return [item]
    }
}
