import ConclaveCore

/// What a queue's `Stat`s say about the work for the calls that wait in one of its lines.
struct QueueOffer: Equatable, Sendable {
    /// How many calls may be able to succeed. This can be too high, for example if the client cannot read an item.
    let count: Int
    /// Counters that change whenever a new search could find something that an earlier one did not.
    let counters: [Int32]
    /// Whether this client had to do what the head of the line would have done if it were alive.
    var isOverdue = false
}

/// Decides from one poll after the other whether a queue's line has stalled, so that a call behind its head must
/// search.
///
/// A living head leaves the line as soon as there is work. A search beside it would only take that work out of turn,
/// and a call that leaves from the middle of the line makes its successor list all waiters.
struct StallDetector: Sendable {
    enum Verdict: Equatable {
        case wait
        case search
        /// Calls have left the line, but they may have left from behind a dead head; see ``isStalled(behind:)``.
        case readHead
    }

    private var departures: Int32?
    private var head: NodeName?
    private var fruitless: QueueOffer?

    /// - Parameter departures: how many nodes have ever left the line.
    mutating func polled(departures: Int32, _ offer: QueueOffer) -> Verdict {
        let before = exchange(&self.departures, with: departures)
        if offer.isOverdue { return .search }
        guard offer.count > 0, offer != fruitless else { return .wait }
        return before == nil || before == departures ? .search : .readHead
    }

    /// Returns whether the line has the same head as at the last poll that showed work.
    mutating func isStalled(behind head: NodeName) -> Bool { exchange(&self.head, with: head) == head }

    /// Records that a search has found nothing, so that it is not repeated until the offer changes.
    mutating func foundNothing(in offer: QueueOffer) { fruitless = offer }
}
