import ConclaveCore
import Recipes

/// Even if nodes are removed by hand, no body begins while another session's conflicting contender is ahead of it, or
/// on a node whose removal the client could have known of. A contender that has sent an early release is no longer
/// ahead.
///
/// Source: `Safety.md`, S1 and S6.
struct ScopeBeginnings: RecipeJudge {
    static let name = "a scope begins only as the first, on a node that is there"

    static func check(_ run: RecipeRun) -> String? {
        guard let place = run.scenario.places.first, [.lock, .readWrite, .election].contains(place.family) else {
            return nil
        }
        let lives = run.history.lives(below: place.path)
        for scope in run.journals.flatMap(\.journal.scopes) {
            guard let own = run.history.life(of: scope.nodes[0], created: scope.token),
                let name = ContenderName(RecipeHistory.name(of: own.path))
            else { return "\(scope.nodes[0]) was never made" }
            if let removed = own.deleted, removed <= scope.seen.before {
                return "\(own.path) was granted at \(scope.seen.before), after its removal at \(removed)"
            }
            let earlier = lives.first { life in
                life.owner != own.owner && life.created < own.created && life.isThere(at: scope.seen.after)
                    && run.earlyReleases[life.path].map { $0.moment < scope.began } != true
                    && ContenderName(RecipeHistory.name(of: life.path)).map { !(name.isShared && $0.isShared) } == true
            }
            if let earlier { return "\(own.path) was granted at \(scope.seen.after) behind \(earlier.path)" }
        }
        return nil
    }
}
