import ConclaveCore
import Recipes

/// A holder has no conflicting contender ahead of it, in the order of the nodes' sequence numbers. It need not wait for
/// the deletion of a node that its own session has released, or whose holder has sent an early release.
///
/// Source: `Safety.md`, S1: the lowest contender holds; the fair lock's promise of first come, first served.
struct ArrivalOrder: RecipeJudge {
    static let name = "S1: the holder is first in the queue"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places {
            for queue in place.queues {
                if let finding = check(run, queue, run.holds(at: place)) { return finding }
            }
        }
        return nil
    }

    private static func check(_ run: RecipeRun, _ queue: String, _ holds: [RecipeRun.Hold]) -> String? {
        let contenders = run.history.lives(below: queue).compactMap { life in
            ContenderName(RecipeHistory.name(of: life.path)).map { (life: life, name: $0) }
        }
        for hold in holds {
            for node in hold.holding.nodes where RecipeHistory.parent(of: node) == queue {
                guard let own = ContenderName(RecipeHistory.name(of: node)) else { return "\(node) is no contender" }
                let earlier = contenders.first { other in
                    other.name < own && !(own.isShared && other.name.isShared) && other.life.isThere(at: hold.seenAt)
                        && !holds.contains { $0.holding.node == other.life.path && run.wasPassedOn($0, to: hold) }
                }
                if let earlier { return "\(node) held at \(hold.seenAt) behind \(earlier.life.path)" }
            }
        }
        return nil
    }
}
