import ConclaveCore
import Recipes

/// A barrier breaks only after a member has gone, and then for all members of the round.
///
/// The end of the run checks that a barrier does break: a client that is still waiting gets a companion that joins and
/// then leaves. Source: documentation of `CountBarrier` and `DoubleBarrier`.
struct Breakages: RecipeJudge {
    static let name = "barriers: a round breaks only when a member has gone, and then for all"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places {
            for path in place.parents {
                let passages = run.journals.flatMap(\.journal.passages).filter { $0.path == path }
                let finding: String? =
                    switch place.family {
                    case .breakingBarrier: counted(run, path, passages)
                    case .breakingDoubleBarrier: double(run, path, passages)
                    default: nil
                    }
                if let finding { return finding }
            }
        }
        return nil
    }

    private static func counted(_ run: RecipeRun, _ path: String, _ passages: [RecipeJournal.Passage]) -> String? {
        let members = run.history.lives(below: path)
        var outcomes: [Set<[UInt8]>] = [[], []]
        // The first write creates the node, and the second one ends round 0.
        for (round, end) in run.history.writes.filter({ $0.path == path }).dropFirst().enumerated() {
            let own = members.filter { RecipeHistory.name(of: $0.path).hasPrefix("\(round)-") }
            let isBroken = CountBarrierValue(end.value)?.brokenRounds.contains(Int32(round)) == true
            if isBroken, own.allSatisfy({ $0.isThere(at: end.zxid) }) {
                return "round \(round) broke at \(end.zxid), and no member had gone"
            }
            outcomes[isBroken ? 1 : 0].formUnion(own.map(\.value))
        }
        for passage in passages where !outcomes[passage.isBroken ? 1 : 0].contains(Array(passage.identity.utf8)) {
            return "\(passage.identity) was told that its round \(passage.isBroken ? "broke" : "opened"); it did not"
        }
        return nil
    }

    /// ``Gatherings`` checks that no member enters on the marker of a broken round.
    private static func double(_ run: RecipeRun, _ path: String, _ passages: [RecipeJournal.Passage]) -> String? {
        let lives = run.history.lives(below: path)
        let signs = lives.filter { $0.value == DoubleBarrierNodes.broken }
        if signs.isEmpty, passages.contains(where: \.isBroken) { return "\(path) was said to be broken and never was" }
        let groundless = signs.first { sign in !lives.contains { $0.deleted.map { $0 < sign.created } ?? false } }
        return groundless.map { "\(path) broke at \($0.created), and no member had gone" }
    }
}
