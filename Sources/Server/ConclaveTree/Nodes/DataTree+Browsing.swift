import ConclaveCore

/// Reads for the console and admin commands. The caller bounds their cost, however large the tree is.
extension DataTree {
    /// Every node has a slot below this number, and keeps it for life.
    package var slotCount: Int { nodes.count }

    /// Returns the node in a slot, or `nil` if the slot is free or out of range.
    package func node(inSlot slot: Int) -> NodeIndex? {
        guard slot >= 0, slot < nodes.count, nodes[UInt32(slot)].parent != NodeRecord.freeSlot else { return nil }
        return NodeIndex(rawValue: UInt32(slot))
    }

    /// Returns the node's name as a slice of the tree's memory. Copy it if it must outlive the next `apply`.
    package func name(of node: NodeIndex) -> ArraySlice<UInt8> { nameSlice(of: node.rawValue) }

    /// Returns at most the first `limitBytes` bytes of the node's data.
    package func data(of node: NodeIndex, limitBytes: Int) -> [UInt8] {
        Array(dataSlice(of: node.rawValue)?.prefix(limitBytes) ?? [])
    }

    /// Returns the node's path, or `nil` if it is longer than `limitBytes`.
    package func path(of node: NodeIndex, limitBytes: Int) -> NodePath? {
        var (slot, bytes) = (node.rawValue, 0)
        while slot != Self.root {
            bytes += Int(nodes[slot].nameBytes) + 1
            guard bytes <= limitBytes else { return nil }
            slot = nodes[slot].parent
        }
        return path(of: node)
    }

    /// Returns up to `limit` children, oldest first, starting at `first` if it is a child of `node`.
    package func children(of node: NodeIndex, from first: NodeIndex? = nil, limit: Int) -> [NodeIndex] {
        var child = firstChild(of: node.rawValue)
        if let first, parent(of: first) == node { child = first.rawValue }
        var found: [NodeIndex] = []
        while child != NodeRecord.none, found.count < limit {
            found.append(NodeIndex(rawValue: child))
            child = nodes[child].next
        }
        return found
    }

    /// Returns up to `limit` children, newest first.
    package func youngestChildren(of node: NodeIndex, limit: Int) -> [NodeIndex] {
        var child = firstChild(of: node.rawValue)
        return (0..<min(limit, childCount(of: node))).map { _ in
            child = nodes[child].previous
            return NodeIndex(rawValue: child)
        }
    }

    /// Returns up to `limit` of a session's ephemeral nodes, in no particular order.
    package func ephemerals(of session: SessionID, limit: Int) -> [NodeIndex] {
        owners.members(ofSession: session).prefix(limit).map(NodeIndex.init)
    }
}
