import ConclaveCore
import Recipes

/// A cache of a subtree reports only states that its nodes really had, and in the end it equals the tree.
///
/// A client that has finished reads the newest state once more. Its cache must equal the tree at that point or later.
/// Source: documentation of `SubtreeCache`.
struct Caches: RecipeJudge {
    static let name = "caches: a copy shows nodes as they were, and in the end as they are"

    private struct Version: Hashable {
        let path: String
        let mzxid: Zxid
    }

    static func check(_ run: RecipeRun) -> String? {
        // This dictionary is never iterated, so its order cannot affect the result.
        var values: [Version: [UInt8]] = [:]
        for write in run.history.writes { values[Version(path: write.path, mzxid: write.zxid)] = write.value }
        for place in run.scenario.places where place.family == .mirror {
            let lives = run.history.lives.filter { $0.path == place.path || $0.path.hasPrefix(place.path + "/") }
            for (journal, isAlive) in run.journals {
                var (copy, session) = ([String: CachedNode](), SessionID.none)
                for cacheEvent in journal.cacheEvents where cacheEvent.path == place.path {
                    // Each session begins with an empty cache.
                    if cacheEvent.session != session { (copy, session) = ([:], cacheEvent.session) }
                    if let finding = enter(cacheEvent, into: &copy, values, run) { return finding }
                }
                guard isAlive, let look = journal.finalSyncZxid else { continue }
                if session != journal.follower { copy = [:] }
                if !run.matches(copy, lives, from: look) {
                    return "client \(journal.process) has a copy with \(copy.keys.sorted()), and the tree was never so "
                        + "from \(look) on"
                }
            }
        }
        return nil
    }

    private static func enter(
        _ cacheEvent: RecipeJournal.CacheEvent, into copy: inout [String: CachedNode], _ values: [Version: [UInt8]],
        _ run: RecipeRun
    ) -> String? {
        switch cacheEvent.change {
        case .added(let node), .changed(let node):
            if case .added = cacheEvent.change, copy[node.path] != nil { return "\(node.path) came twice" }
            if case .changed = cacheEvent.change, copy[node.path] == nil {
                return "\(node.path) changed before it came"
            }
            guard node.stat.mzxid <= cacheEvent.seenAt, node.stat.mzxid > copy[node.path]?.stat.mzxid ?? .zero else {
                return "\(node.path) went from \(copy[node.path]?.stat.mzxid ?? .zero) to \(node.stat.mzxid)"
            }
            guard values[Version(path: node.path, mzxid: node.stat.mzxid)] == node.bytes,
                run.history.life(of: node.path, created: node.stat.czxid) != nil
            else { return "\(node.path) of \(node.stat.mzxid) was told and never was" }
            copy[node.path] = node
        case .removed(let node):
            guard let known = copy.removeValue(forKey: node.path) else { return "\(node.path) went before it came" }
            guard let end = run.history.life(of: known.path, created: known.stat.czxid)?.deleted,
                end <= cacheEvent.seenAt
            else { return "\(node.path) was said to have gone, and had not" }
        case .status: break
        }
        return nil
    }
}

extension RecipeRun {
    /// Whether the tree had exactly the nodes of `copy`, in the same versions, at `look` or at some later zxid.
    fileprivate func matches(
        _ copy: [String: CachedNode], _ lives: [RecipeHistory.NodeLifetime], from look: Zxid
    ) -> Bool {
        let paths = Set(lives.map(\.path))
        let written = history.writes.filter { paths.contains($0.path) }
        let changes = written.map(\.zxid) + lives.compactMap(\.deleted)
        return ([look] + changes.filter { $0 > look }).contains { moment in
            let there = lives.filter { $0.isThere(at: moment) }
            return there.count == copy.count
                && there.allSatisfy { life in
                    let last = written.last { $0.path == life.path && $0.zxid <= moment }
                    return copy[life.path]?.stat.mzxid == last?.zxid
                }
        }
    }
}
