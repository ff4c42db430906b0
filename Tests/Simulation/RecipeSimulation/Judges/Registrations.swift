import ConclaveCore

/// If a client believes in the end that its instance is registered, then the node exists and belongs to the client's
/// session.
///
/// If two sessions register the same instance, the later one wins and the earlier one is told. A node that another
/// client removes is created again. Source: documentation of `ServiceRegistration`.
struct Registrations: RecipeJudge {
    static let name = "services: who is said to be registered is"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.family == .services {
            let lives = run.history.lives(below: place.path)
            for (journal, isAlive) in run.journals {
                guard isAlive, let look = journal.finalSyncZxid else { continue }
                for (path, session) in journal.registrations
                where session == journal.follower && RecipeHistory.parent(of: path) == place.path {
                    // The node may exist at the last look or later, because other clients may still be active after
                    // that look.
                    let stands = lives.contains {
                        $0.path == path && $0.owner == journal.session && $0.deleted.map { $0 > look } ?? true
                    }
                    if !stands {
                        return "client \(journal.process) takes itself for registered as \(path) at \(look)"
                    }
                }
            }
        }
        return nil
    }
}
