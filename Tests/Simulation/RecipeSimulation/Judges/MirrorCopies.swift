import ConclaveCore
import ConclaveMirror

/// After every transaction, each node of a mirror's copy equals the source's node at `through` or later, and is no
/// older than it was before. While the status says `exact`, all nodes come from the same state of the source. Source:
/// `Mirrors.md`, "Order".
struct MirrorCopies: RecipeJudge {
    static let name = "mirror: the copy is what its status says, and never goes back"

    /// The data of the nodes below a path, keyed by their relative paths, as of one transaction.
    private typealias State = (zxid: Zxid, nodes: [String: [UInt8]])

    static func check(_ run: RecipeRun) -> String? {
        run.scenario.places.lazy.filter { $0.family == .subtreeMirror }.compactMap { check($0, run.history) }.first
    }

    /// The statuses that were written after a complete round.
    static func statuses(of place: Scenario.Place, _ history: RecipeHistory) -> [(
        zxid: Zxid, through: Zxid, isExact: Bool
    )] {
        history.writes.filter { $0.path == place.mirrorOutput }.compactMap { write in
            guard let status = MirrorStatus(write.value), let through = status.throughZxid else { return nil }
            return (write.zxid, through, status.exact)
        }
    }

    private static func check(_ place: Scenario.Place, _ history: RecipeHistory) -> String? {
        // A mirror takes over by rewriting the status unchanged. Only after that may it change anything.
        let writes = history.writes.filter { $0.path == place.mirrorOutput }
        for (old, new) in zip(writes, writes.dropFirst()) where old.session != new.session && old.value != new.value {
            return "at \(new.zxid) session \(new.session) wrote past the fence of \(old.session)"
        }
        let source = states(below: place.path, history)
        let copies = states(below: place.mirrorOutput + "/copy" + place.path, history)
        let statuses = statuses(of: place, history)
        let paths = Set((source + copies).flatMap { $0.nodes.keys }).sorted()
        // For each node, the earliest state of the source that its copy can stand for.
        var floors: [String: Int] = [:]
        for zxid in Set(copies.map(\.zxid) + statuses.map(\.zxid)).sorted() {
            guard let status = statuses.last(where: { $0.zxid <= zxid }),
                let copy = copies.last(where: { $0.zxid <= zxid })?.nodes
            else { continue }
            let promised = source.lastIndex { $0.zxid <= status.through } ?? 0
            for together in status.isExact ? [paths] : paths.map({ [$0] }) {
                let floor = together.reduce(promised) { max($0, floors[$1] ?? 0) }
                let match = source[floor...].firstIndex { state in
                    state.zxid < zxid && together.allSatisfy { state.nodes[$0] == copy[$0] }
                }
                guard let match else {
                    let differing = together.filter { source[floor].nodes[$0] != copy[$0] }
                    return
                        "at \(zxid) the copy of \(place.path) is no state since \(source[floor].zxid): \(differing) differ"
                }
                for path in together { floors[path] = match }
            }
        }
        return nil
    }

    private static func states(below top: String, _ history: RecipeHistory) -> [State] {
        var changes: [(zxid: Zxid, path: String, value: [UInt8]?)] = []
        for life in history.lives { if let zxid = life.deleted { changes.append((zxid, life.path, nil)) } }
        for write in history.writes { changes.append((write.zxid, write.path, write.value)) }
        var states: [State] = [(.zero, [:])]
        for change in changes.filter({ $0.path.hasPrefix(top + "/") }).sorted(by: { $0.zxid < $1.zxid }) {
            if let last = states.last, last.zxid != change.zxid { states.append((change.zxid, last.nodes)) }
            states[states.count - 1].nodes[String(change.path.dropFirst(top.count))] = change.value
        }
        return states
    }
}
