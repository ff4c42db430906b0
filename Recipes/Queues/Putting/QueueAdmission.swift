import ConclaveCore
import RecipeLayouts

/// Decides whether a put may proceed: the queue must have room, and sequence numbers left.
///
/// It tracks one client's puts in flight, because the child count that a server reports may or may not include them.
struct QueueAdmission {
    enum Verdict: Hashable {
        case admitted
        case full
        /// The verdict depends on this client's puts in flight. Count the queue again when `finished` reaches this
        /// value.
        case uncertain(untilFinished: Int)
        case exhausted
    }

    /// How many items were admitted so far.
    private var admitted = 0
    /// The number of admitted items whose put has completed, successfully or not.
    private(set) var finished = 0
    /// How many more items may be put without counting the queue again, and the queue limit for which that holds.
    private var credit = (items: 0, limit: 0)
    /// Whether sequence numbers were left when this client last saw the queue's counter.
    private var hasSequenceNumbers = false

    /// Admits items if the cached state allows it. Returns `false` if the caller has to read the queue's `Stat` first.
    mutating func admitFromCache(_ count: Int, limit: Int?) -> Bool {
        guard hasSequenceNumbers, limit == nil || limit == credit.limit && credit.items >= count else { return false }
        credit.items = max(0, credit.items - count)
        admitted += count
        return true
    }

    /// Decides from a freshly read `Stat` of the queue whether `count` items may be put.
    ///
    /// - Parameters:
    ///   - queue: the `Stat` of the queue's node; `nil` if the node does not exist.
    ///   - pins: the number of its children that are not items; see ``LastingNode``.
    ///   - counted: the value of ``finished`` before the `Stat` was requested.
    mutating func admit(_ count: Int, limit: Int?, queue: Stat?, pins: Int = 0, counted: Int) -> Verdict {
        hasSequenceNumbers = Self.hasSequenceNumbers(queue)
        guard hasSequenceNumbers else { return .exhausted }
        credit.items = 0
        if let limit {
            let room = limit - max(0, Int(queue?.numChildren ?? 0) - pins) - count
            guard room >= 0 else { return .full }
            let certainRoom = room - (admitted - counted)
            guard certainRoom >= 0 else { return .uncertain(untilFinished: admitted) }
            credit = (min(RecipeLimits.putCredit.value, certainRoom / 16), limit)
        }
        admitted += count
        return .admitted
    }

    /// Records that the put of `count` admitted items has completed.
    ///
    /// - Parameter sequence: the sequence number of the last item, if it is known.
    mutating func finish(_ count: Int, sequence: Int32?) {
        finished += count
        if let sequence, !(0..<QueueItemName.lastSequence).contains(sequence) { hasSequenceNumbers = false }
    }

    /// Returns whether the queue's next sequence number is still in the range allowed for items.
    static func hasSequenceNumbers(_ queue: Stat?) -> Bool {
        queue.map { SequentialName.nextNumber(below: $0) <= QueueItemName.lastSequence } ?? true
    }

}
