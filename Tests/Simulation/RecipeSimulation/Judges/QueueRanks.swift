import ConclaveCore
import Recipes

/// A take never skips a more urgent item that was in the queue before the take began, and never returns an item before
/// its due time. That also holds for an item that has returned from a pause, but not while a consumer has claimed it.
///
/// Source: documentation of `PriorityQueue` and `DelayQueue`.
struct QueueRanks: RecipeJudge {
    static let name = "queue: the most urgent item comes first, and none before its time"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.isRanked {
            let items = run.history.lives(below: place.path).map { (life: $0, payload: place.payload(of: $0)) }
            for take in run.journals.flatMap(\.journal.rankedTakes) where take.path == place.path {
                let rank = RankedQueueWorkload.rank(of: take.payload)
                guard let own = items.last(where: { $0.payload == take.payload })?.life, let taken = own.deleted else {
                    continue
                }
                if place.family == .delayQueue {
                    guard take.wallMilliseconds < rank else { continue }
                    return "\(own.path) was taken \(rank - take.wallMilliseconds) ms early"
                }
                func wasClaimed(_ item: RecipeHistory.NodeLifetime) -> Bool {
                    let claim = QueueNodes(items: place.path).claims + "/" + RecipeHistory.name(of: item.path)
                    return run.history.lives(of: claim).contains {
                        $0.created <= taken && $0.deleted.map { $0 > take.from } ?? true
                    }
                }
                let passed = items.first {
                    $0.life.created <= take.from && $0.life.isThere(at: taken)
                        && RankedQueueWorkload.rank(of: $0.payload) < rank && !wasClaimed($0.life)
                }
                if let passed { return "\(own.path) was taken at \(taken) before \(passed.life.path)" }
            }
        }
        return nil
    }
}
