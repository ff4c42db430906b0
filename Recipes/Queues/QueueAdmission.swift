import ConclaveCore
import RecipeLayouts

/// Decides whether items may be put: whether the queue has room and numbers left for them.
///
/// It counts the puts of one client that are under way, for a count of the servers may or may not include them.
struct QueueAdmission {
    enum Verdict: Hashable {
        case admitted
        case full
        /// It depends on puts of this client: count again when so many items have finished.
        case uncertain(untilFinished: Int)
        case exhausted
    }

    /// How many items were admitted so far.
    private var admitted = 0
    /// For how many of them the put has ended, with whatever result.
    private(set) var finished = 0
    /// Items that may be put under this limit without counting again.
    private var credit = (items: 0, limit: 0)
    /// Whether numbers were left when this client last saw the queue's counter.
    private var hasNumbers = false

    /// Admits items if that takes no look at the queue.
    mutating func admitUnseen(_ count: Int, limit: Int?) -> Bool {
        guard hasNumbers, limit == nil || limit == credit.limit && credit.items >= count else { return false }
        credit.items = max(0, credit.items - count)
        admitted += count
        return true
    }

    /// Judges by a look at the queue.
    ///
    /// - Parameters:
    ///   - queue: the facts of its node; `nil` if there is none.
    ///   - pins: how many of its children are no items.
    ///   - counted: what ``finished`` was before the look was asked for.
    mutating func admit(_ count: Int, limit: Int?, queue: Stat?, pins: Int = 0, counted: Int) -> Verdict {
        hasNumbers = Self.hasNumbers(queue)
        guard hasNumbers else { return .exhausted }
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

    /// The put of items that were admitted has ended.
    ///
    /// - Parameter sequence: the number of the last one, if it is known.
    mutating func finish(_ count: Int, sequence: Int32?) {
        finished += count
        if let sequence, !(0..<QueueItemName.lastSequence).contains(sequence) { hasNumbers = false }
    }

    /// Whether the next child of a node gets a number that an item may have.
    static func hasNumbers(_ queue: Stat?) -> Bool {
        queue.map { SequentialName.nextNumber(below: $0) <= QueueItemName.lastSequence } ?? true
    }

}
