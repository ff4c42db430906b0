import ConclaveCore
import ConclaveSimulator

/// A release wakes one waiter, however many are waiting.
///
/// When a contender's node changes, the servers notify only its owner and its successor in the queue. They may notify
/// more clients where readers wait together, and where leaders hand over. The healing phase checks that every waiter is
/// woken at all, because each must get a turn in it. Source: `Safety.md`, S8; ZooKeeper's recipe for locks, "herd
/// effect".
struct NoHerd: RecipeJudge {
    static let name = "S8: a release wakes one waiter"

    static func check(_ run: RecipeRun) -> String? {
        // A waiter whose node was removed queues again, and still has the watch on its former predecessor.
        guard !run.scenario.removesNodes else { return nil }
        let handsOver = run.scenario.handsOverPerMille > 0
        for place in run.scenario.places where place.family != .readWrite && !(place.family == .election && handsOver) {
            for queue in place.queues {
                let lives = run.history.lives(below: queue)
                for life in lives {
                    guard let end = life.deleted, let told = run.told[life.path], told.count > 1 else { continue }
                    // Ignore waiters that had already left the queue, because they may have been unable to remove their
                    // watches.
                    let woken = told.filter { session in
                        session != life.owner && lives.contains { $0.owner == session && $0.isThere(at: end) }
                    }
                    if woken.count > 1 { return "\(life.path) woke \(woken.count) clients" }
                }
            }
        }
        return nil
    }
}
