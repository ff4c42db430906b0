import ConclaveCore

/// Changes that a reader has not taken yet: at most one for each node, and the latest status.
///
/// A slow reader therefore needs no more memory than the cache itself. For each node, it gets one change that leads
/// from the state it last saw to the current state.
package struct ChangeBuffer: Sendable {
    private var entries: [CacheChange?] = []
    private var places: [NodeName: Int] = [:]
    private var head = 0
    private var status: CacheStatus?

    package init() {}

    /// How many nodes have a change that was not taken.
    package var count: Int { places.count }

    /// Adds a change, merging it with any pending change of the same node.
    package mutating func add(_ change: CacheChange) {
        switch change {
        case .status(let new): status = new
        case .added(let node): join(change, of: node)
        case .changed(let node): join(change, of: node)
        case .removed(let node): join(change, of: node)
        }
    }

    /// Removes and returns the oldest change. The status is returned only when no node changes remain.
    package mutating func take() -> CacheChange? {
        while head < entries.count {
            defer { head += 1 }
            guard let change = entries[head] else { continue }
            entries[head] = nil
            switch change {
            case .added(let node), .changed(let node), .removed(let node): places[NodeName(node.path)] = nil
            case .status: break
            }
            return change
        }
        entries.removeAll(keepingCapacity: entries.count < 1_024)
        head = 0
        defer { status = nil }
        return status.map { .status($0) }
    }

    private mutating func join(_ new: CacheChange, of node: CachedNode) {
        guard let place = places[NodeName(node.path)], let old = entries[place] else {
            places[NodeName(node.path)] = entries.count
            entries.append(new)
            compact()
            return
        }
        let joined: CacheChange? =
            switch (old, new) {
            case (.added, .changed), (.added, .added): .added(node)
            case (.added, .removed): nil
            // The reader knows the node, which was then deleted and recreated, so report it as changed.
            case (.removed, .added), (.removed, .changed): .changed(node)
            case (.changed, .added): .changed(node)
            case (_, _): new
            }
        entries[place] = joined
        if joined == nil { places[NodeName(node.path)] = nil }
    }

    /// Removes the empty slots of delivered and cancelled changes, so that the array stays proportional to the pending
    /// changes.
    private mutating func compact() {
        guard entries.count > 64, entries.count > 2 * places.count else { return }
        entries = entries.filter { $0 != nil }
        head = 0
        for (place, entry) in entries.enumerated() {
            switch entry {
            case .added(let node), .changed(let node), .removed(let node): places[NodeName(node.path)] = place
            case .status, nil: break
            }
        }
    }
}
