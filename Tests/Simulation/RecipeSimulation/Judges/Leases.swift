import ConclaveCore

/// A semaphore never has more leases out than its limit. This holds in the ensemble at every zxid, and by the holders'
/// windows at every moment of true time.
///
/// Source: Curator's semaphore, version 2; `Safety.md`, S5.
struct Leases: RecipeJudge {
    static let name = "a semaphore gives out no more leases than it has"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.family == .semaphore {
            if let finding = nodes(run, place) ?? validIntervals(run, place) { return finding }
        }
        return nil
    }

    private static func nodes(_ run: RecipeRun, _ place: Scenario.Place) -> String? {
        let lives = run.history.lives(below: place.path + "/leases")
        for life in lives {
            let count = lives.count { $0.isThere(at: life.created) }
            if count > place.limit { return "\(count) leases were out at \(life.created), of \(place.limit)" }
        }
        return nil
    }

    private static func validIntervals(_ run: RecipeRun, _ place: Scenario.Place) -> String? {
        let stretches = run.holds(at: place).flatMap { hold in
            hold.validIntervals.filter { $0.from < $0.until }.map { (belief: $0, permits: hold.holding.nodes.count) }
        }
        for stretch in stretches {
            let moment = stretch.belief.from
            let held = stretches.filter { $0.belief.from <= moment && moment < $0.belief.until }
            let count = held.reduce(0) { $0 + $1.permits }
            if count > place.limit {
                return "\(count) leases were believed in after \(moment / 1_000) µs, of \(place.limit)"
            }
        }
        return nil
    }
}
