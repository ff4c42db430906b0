import ConclaveCore
import Recipes

/// When all clients have finished, none of their nodes is left, except those that the servers will remove on their own.
///
/// By then every attempt has ended, with a released hold, a cancellation, its deadline or an error. The sessions of
/// killed clients may not have expired yet. Source: `Safety.md`, S7.
struct NoLitter: RecipeJudge {
    static let name = "S7: nothing is left behind"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places {
            let lives = place.parents.flatMap { run.history.lives(below: $0) }
            for life in lives where life.deleted == nil {
                // The members of a barrier may all die before the last one removes the ready node.
                if place.family == .doubleBarrier || place.breaks,
                    RecipeHistory.name(of: life.path) == DoubleBarrierNodes.readyName
                {
                    continue
                }
                // The record of a hand-over is needed until a newer term begins.
                if place.family == .election, RecipeHistory.name(of: life.path) == HandOver.recordName { continue }
                if let marker = HoldMarker(RecipeHistory.name(of: life.path)) {
                    guard isLitter(marker, lives, run) else { continue }
                }
                if run.holds.contains(where: { $0.holding.isKept && $0.holding.nodes.contains(life.path) }) { continue }
                if life.owner == .none { return "\(life.path) stays for ever" }
                if run.livingSessions.contains(life.owner) {
                    return "\(life.path) stays for as long as session \(life.owner) lives"
                }
            }
        }
        return nil
    }

    /// Whether a marker should have been removed, because its session is alive and its hold was released or never
    /// granted.
    private static func isLitter(_ marker: HoldMarker, _ lives: [RecipeHistory.NodeLifetime], _ run: RecipeRun) -> Bool
    {
        guard let node = lives.first(where: { $0.owner != .none && $0.path.contains(marker.id) }),
            run.livingSessions.contains(node.owner)
        else { return false }
        return run.holds.first { $0.holding.node == node.path }.map { !$0.isLost } ?? true
    }
}
