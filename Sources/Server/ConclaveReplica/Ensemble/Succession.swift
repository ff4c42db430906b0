import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// Decides whether a member leaves its own copy to join a history that `conclave data recover` has begun on another
/// member. It does so only if it loses nothing by it. Its files are kept in any case.
struct Succession {
    /// This server's greeting.
    let own: HistorySummary
    /// Whether this server has neither a transaction nor a cluster id of its own.
    let isEmpty: Bool
    /// Whether clients may still rely on locks that they hold in this server's history.
    let hasHolders: Bool
    /// Whether a connected voter has a leader in a history other than the recovered one.
    let knowsLeader: Bool

    /// - Parameter isUnused: whether no client has ever stored a node in this server's tree.
    func joins(_ other: HistorySummary, isUnused: () -> Bool) -> Bool {
        guard let fork = other.fork, let id = other.id, id != own.id else { return false }
        // A server can name a history without having its data, if its files are corrupt or it has yet to fetch them.
        guard other.proven == nil, let last = other.lastWrite, last.zxid > .zero else { return false }
        if let proven = own.proven, proven > fork.last.zxid { return false }
        // An empty server finds a history that has a leader as it finds any other.
        if isEmpty { return fork.awaitsQuorum && !knowsLeader }
        // Two emptied servers may have begun a history before the recovered one was started.
        guard own.copy.id == fork.parent else { return own.id != nil && own.fork == nil && isUnused() }
        guard !own.hasWrites(after: fork) else { return false }
        guard fork.awaitsQuorum else { return own.id != nil || other.origin?.excludes(own) == true }
        // If the command was run on two members with the same data, the higher cluster id stays.
        if let ownFork = own.fork, ownFork.awaitsQuorum, !other.hasWrites(after: ownFork) {
            return id.rawValue > own.id?.rawValue ?? 0
        }
        // The recovered history has ended all sessions, so it would grant those locks again.
        return !hasHolders
    }
}

extension DataTree {
    /// Whether no client has ever stored a node. Such a tree has given out no fencing token.
    package var isUnused: Bool {
        let fresh = DataTree(options: options)
        guard let root = find("/"), let freshRoot = fresh.find("/") else { return false }
        return nodeCount == fresh.nodeCount && stat(of: root) == fresh.stat(of: freshRoot)
    }
}
