import ConclaveCore

extension DataTree {
    /// Makes the tree of a backup a state of its own: it has no sessions, no log follows it, and its zxid is that of its
    /// newest node at least. Cost: all nodes.
    package mutating func detachFromHistory() {
        var newest = max(lastProcessed, fuzzyUntil?.zxid ?? .zero)
        forEachNode(from: Self.root) { slot in
            let stat = storedStat(of: NodeIndex(rawValue: slot))
            newest = max(newest, stat.czxid, stat.mzxid, stat.pzxid)
        }
        (lastProcessed, fuzzyUntil, sessions) = (newest, nil, [:])
    }
}
