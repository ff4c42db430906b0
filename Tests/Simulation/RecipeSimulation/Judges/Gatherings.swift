import ConclaveCore
import Recipes

/// No member passes a barrier before the required number have arrived. No member leaves a double barrier while another
/// member that was there when it opened is still inside.
///
/// Source: ZooKeeper's recipe for double barriers; documentation of `DoubleBarrier` and `CountBarrier`.
struct Gatherings: RecipeJudge {
    static let name = "barriers: nobody passes before all have come, or leaves before all have left"

    typealias Passage = RecipeJournal.Passage

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places {
            for path in place.parents {
                let passages = run.journals.flatMap(\.journal.passages).filter { $0.path == path }
                let finding: String? =
                    switch place.family {
                    case .doubleBarrier, .breakingDoubleBarrier: double(run, place, path, passages)
                    case .countBarrier, .breakingBarrier: counted(run, place, passages)
                    default: nil
                    }
                if let finding { return finding }
            }
        }
        return nil
    }

    /// Returns the highest number of these nodes that existed at the same time, at or before `zxid`.
    private static func gathered(_ lives: [RecipeHistory.NodeLifetime], upTo zxid: Zxid) -> Int {
        lives.filter { $0.created <= zxid }.map { life in lives.count { $0.isThere(at: life.created) } }.max() ?? 0
    }

    // MARK: Double barriers

    private static func double(_ run: RecipeRun, _ place: Scenario.Place, _ path: String, _ passages: [Passage])
        -> String?
    {
        let all = run.history.lives(below: path)
        let ready = all.filter {
            RecipeHistory.name(of: $0.path) == DoubleBarrierNodes.readyName && $0.value != DoubleBarrierNodes.broken
        }
        let members = all.filter { RecipeHistory.name(of: $0.path) != DoubleBarrierNodes.readyName }
        var before = Zxid.zero
        for opening in ready {
            // A member that has entered an earlier round is no arrival for this one.
            let inside = passages.filter { $0.enteredAt.map { $0 < opening.created } ?? false }.map(\.node)
            let round = members.filter { ($0.deleted.map { $0 > before } ?? true) && !inside.contains($0.path) }
            let count = gathered(round, upTo: opening.created)
            if count < place.meeting { return "it opened at \(opening.created) for \(count) of \(place.meeting)" }
            before = opening.deleted ?? Zxid(rawValue: .max)
        }
        for passage in passages {
            guard let entered = passage.enteredAt, let own = members.first(where: { $0.path == passage.node }) else {
                continue
            }
            let opening = ready.first { sign in
                // A ready node does not admit a member that arrives after all members of its round have gone.
                sign.created <= entered && sign.deleted.map { $0 > own.created } ?? true
                    && members.contains { $0.created < sign.created && $0.isThere(at: own.created) }
            }
            guard let opening else { return "\(passage.node) entered at \(entered) and it was not open" }
            guard let left = passage.leftAt else { continue }
            // A member that arrives after the opening does not count, because it may arrive after the listing on which
            // this member leaves.
            let behind = members.first { $0.created <= opening.created && $0.isThere(at: left) }
            if let behind { return "\(passage.node) left at \(left) before \(behind.path) did" }
        }
        return nil
    }

    // MARK: Count barriers

    private static func counted(_ run: RecipeRun, _ place: Scenario.Place, _ passages: [Passage]) -> String? {
        let openings = run.history.writes.filter { $0.path == place.path }.map(\.zxid)
        let members = run.history.lives(below: place.path)
        for passage in passages {
            guard let passed = passage.enteredAt, let round = passage.round else { continue }
            // The first write creates the node, and the second one opens round 0.
            guard openings.indices.contains(Int(round) + 1), case let opened = openings[Int(round) + 1],
                opened <= passed
            else { return "\(passage.identity) passed round \(round) at \(passed) before it opened" }
            let own = members.filter { RecipeHistory.name(of: $0.path).hasPrefix("\(round)-") }
            let said = run.history.writes.filter { $0.value == Array(passage.identity.utf8) }.map(\.path)
            guard own.contains(where: { said.contains($0.path) }) else {
                return "\(passage.identity) passed round \(round) and was not in it"
            }
            let count = gathered(own, upTo: opened)
            if count < place.meeting { return "round \(round) opened at \(opened) for \(count) of \(place.meeting)" }
        }
        return nil
    }
}
