import ConclaveCore

extension DataTree {
    /// Makes a tree loaded from a backup usable without its log: drops all sessions, and raises the tree's zxid to at
    /// least the newest change of any node. Cost: one pass over all nodes.
    package mutating func detachFromHistory() {
        var newest = max(lastProcessed, fuzzyUntil?.zxid ?? .zero)
        forEachNode(from: Self.root) { slot in
            let stat = storedStat(of: NodeIndex(rawValue: slot))
            newest = max(newest, stat.czxid, stat.mzxid, stat.pzxid)
        }
        (lastProcessed, fuzzyUntil, sessions) = (newest, nil, [:])
    }
}
