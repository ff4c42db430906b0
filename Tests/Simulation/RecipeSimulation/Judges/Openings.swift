import ConclaveCore
import Recipes

/// A client passes a gate only if the gate was open at some moment of its wait. A wait for a latch ends only after
/// enough clients have counted it down, and each name counts once.
///
/// The client notes the newest state that it has seen when it begins to wait, and again when it is let through. The
/// gate must have been open between those two states. Source: documentation of `Gate` and `CountDownLatch`.
struct Openings: RecipeJudge {
    static let name = "gates and latches: nobody passes while they are closed"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places {
            let waits = run.journals.flatMap(\.journal.waits).filter { $0.path == place.path }
            let finding: String? =
                switch place.family {
                case .gate: gate(run, place, waits)
                case .latch: latch(run, place, waits)
                default: nil
                }
            if let finding { return finding }
        }
        return nil
    }

    private static func gate(_ run: RecipeRun, _ place: Scenario.Place, _ waits: [RecipeJournal.Wait]) -> String? {
        let closures = run.history.lives(of: place.path)
        for wait in waits {
            guard let until = wait.until else { continue }
            let closure = closures.first { $0.created <= wait.from && $0.isThere(at: until) }
            if let closure {
                return "\(place.path) was passed between \(wait.from) and \(until), and closed from \(closure.created) "
                    + "to \(closure.deleted.map(String.init(describing:)) ?? "the end")"
            }
        }
        return nil
    }

    private static func latch(_ run: RecipeRun, _ place: Scenario.Place, _ waits: [RecipeJournal.Wait]) -> String? {
        // Ignore the children of a container that had this path earlier, because counts were refused there.
        let made = run.history.lives(of: place.path).first { !$0.value.isEmpty }?.created ?? .zero
        let counted = run.history.lives(below: place.path).filter { $0.created > made }
        // A latch cannot distinguish a new container of another recipe from a count.
        let strangers = run.scenario.neighbours.filter { RecipeHistory.parent(of: $0) == place.path }
            .count { run.history.lives(of: $0).contains { $0.created > made } }
        func count(at zxid: Zxid) -> Int { counted.count { $0.created <= zxid } }
        for wait in waits {
            guard let until = wait.until, case let seen = count(at: until), seen + strangers < place.meeting else {
                continue
            }
            return "\(place.path) opened for somebody at \(until) when \(seen) of \(place.meeting) had counted"
        }
        for call in run.journals.flatMap(\.journal.counts) where call.path == place.path {
            guard let left = call.left, let until = call.until else { continue }
            let own = counted.filter { RecipeHistory.name(of: $0.path) == call.name }
            guard own.count == 1, own[0].created <= until else { return "\(call.name) was answered and did not count" }
            // The answer implies how many had counted. That must have been true at some time during the call.
            let then = place.meeting - left
            guard then <= count(at: until) + strangers, left <= max(0, place.meeting - count(at: call.from)) else {
                return "\(call.name) was told that \(left) are left at \(until), and \(count(at: until)) had counted"
            }
        }
        return nil
    }
}
