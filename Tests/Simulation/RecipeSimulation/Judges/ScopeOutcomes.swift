import ConclaveCore

/// No scope returns success if its hold ended before its body did.
///
/// A hold has ended when its window has closed, or when the removal of one of its nodes is committed. The answer to the
/// release reveals such a removal. However, a scope without a connection does not wait for that answer, and a cancelled
/// scope waits only for a second. Source: `Fencing.md`.
struct ScopeOutcomes: RecipeJudge {
    static let name = "no scope returns success if its hold ended before its body did"

    static func check(_ run: RecipeRun) -> String? {
        for scope in run.journals.flatMap(\.journal.scopes) {
            guard case .success(let isAnswered) = scope.outcome else { continue }
            guard scope.wasHeld else { return "\(scope.nodes[0]) was not held at the end of the body" }
            if isAnswered, let life = removed(scope, run) {
                return "\(life.path) was removed at \(life.deleted ?? .zero), and the body ended at \(scope.committed)"
            }
        }
        return nil
    }

    /// Returns a node of the hold that was deleted before the body ended.
    static func removed(_ scope: EndedScope, _ run: RecipeRun) -> RecipeHistory.NodeLifetime? {
        scope.nodes.compactMap { run.history.life(of: $0, created: scope.token) }
            .first { !$0.isThere(at: scope.committed) }
    }
}
