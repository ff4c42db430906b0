/// Identifies a node, even after its slot has been reused.
struct NodeIdentity: Hashable, Sendable {
    let czxid: Int64
    let slot: UInt32

    init(_ slot: UInt32, in tree: DataTree) { (self.slot, czxid) = (slot, tree.nodes[slot].czxid) }

    func exists(below parent: UInt32, in tree: DataTree) -> Bool {
        tree.nodes[slot].parent == parent && tree.nodes[slot].czxid == czxid
    }
}
