import ConclaveCore
import Recipes

/// A bounded queue never holds more items than its limit, however many producers it has. Paused items count too.
///
/// An item that a cancelled take puts back does not wait for room, so it is left out from then on. Source:
/// documentation of `DistributedQueue`.
struct QueueBounds: RecipeJudge {
    static let name = "queue: a limit is kept"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places {
            guard let capacity = place.capacity else { continue }
            // The order of this dictionary is never used, so it cannot affect the result.
            var latest: [[UInt8]: RecipeHistory.NodeLifetime] = [:]
            var items: [RecipeHistory.NodeLifetime] = []
            for (life, payload) in run.items(at: place)
            where latest[payload].map({ $0.deleted == life.created }) ?? true {
                latest[payload] = life
                if RecipeHistory.parent(of: life.path) != QueueNodes(items: place.path).dead { items.append(life) }
            }
            for item in items {
                let there = items.count { $0.isThere(at: item.created) }
                if there > capacity {
                    return "\(there) items were there at \(item.created), where \(capacity) are allowed"
                }
            }
        }
        return nil
    }
}
