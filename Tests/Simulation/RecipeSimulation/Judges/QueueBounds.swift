import ConclaveCore
import Recipes

/// A bounded queue exceeds its limit by at most the number of concurrent producers.
///
/// Each producer checks for room before it puts, so each can add one item too many. Tasks that share a queue object
/// count as one producer, and their own items alone never exceed the limit. Source: documentation of
/// `DistributedQueue`.
struct QueueBounds: RecipeJudge {
    static let name = "queue: a limit is kept to the number of producers"

    static func check(_ run: RecipeRun) -> String? {
        let actors = run.journals.count * run.scenario.actors
        for place in run.scenario.places {
            guard let capacity = place.capacity else { continue }
            // At the end of a run, several items are put at once for each waiting taker.
            let producers = actors * (1 + place.limit)
            let items = run.history.lives(below: place.path)
            for item in items {
                let there = items.count { $0.isThere(at: item.created) }
                guard there <= capacity + producers else {
                    return "\(there) items were there at \(item.created), where \(capacity) are allowed"
                }
            }
            if run.scenario.situation != nil, let finding = own(items, capacity, run) { return finding }
        }
        return nil
    }

    private static func own(_ items: [RecipeHistory.NodeLifetime], _ capacity: Int, _ run: RecipeRun) -> String? {
        // An item that a cancelled take puts back is not new, and does not wait for room.
        var known: Set<[UInt8]> = []
        let new = items.filter { known.insert($0.value).inserted }
        for item in new {
            let there = new.count { $0.creator == item.creator && $0.isThere(at: item.created) }
            if there > capacity {
                return "session \(item.creator) alone had put \(there) items at \(item.created), of \(capacity)"
            }
        }
        return nil
    }
}
