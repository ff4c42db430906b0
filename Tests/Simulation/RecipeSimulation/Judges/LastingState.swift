import ConclaveCore

/// The servers never remove a node that holds an acknowledged value, count, id sequence, limit or closed gate.
///
/// Servers remove containers that have become empty, whichever client created them and whatever data they hold.
/// ``QueueOnce`` checks the items of queues.
struct LastingState: RecipeJudge {
    static let name = "what was acknowledged stays"

    static func check(_ run: RecipeRun) -> String? {
        let lastOpening = run.journals.flatMap(\.journal.gateOpenings).max() ?? 0
        for place in run.scenario.places where place.isShared || run.scenario.situation != .nested {
            let lives = run.history.lives(of: place.path)
            guard let removed = lives.last(where: \.isRemovedByServer)?.deleted else { continue }
            let writes = run.history.writes.filter { $0.path == place.path }
            for state in run.journals.flatMap(\.journal.acknowledged) where state.path == place.path {
                if place.family == .gate, state.began < lastOpening { continue }
                let written = writes.last { $0.value == state.value && $0.zxid <= state.until }?.zxid
                let (from, until) = (written ?? state.from, written ?? state.until)
                let holders = lives.filter { $0.created <= until && $0.deleted.map { $0 > from } ?? true }
                guard holders.allSatisfy(\.isRemovedByServer) else { continue }
                if place.family == .gate, holders.contains(where: { wasChildless($0, at: from, run) }) { continue }
                return "the \(place.family.rawValue) at \(place.path) was acknowledged at \(until), and its node was "
                    + "removed as an empty container at \(holders.last?.deleted ?? removed)"
            }
        }
        return nil
    }

    /// Whether the container had had no child by `zxid`. Such a container looks like a closed gate of any library,
    /// which the manual names as a limit.
    private static func wasChildless(_ life: RecipeHistory.NodeLifetime, at zxid: Zxid, _ run: RecipeRun) -> Bool {
        !run.history.lives.contains {
            $0.created > life.created && $0.created <= zxid && $0.path.utf8.starts(with: (life.path + "/").utf8)
        }
    }
}
