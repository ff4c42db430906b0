import ConclaveCore

/// What a mirror knows of the source: the nodes that the copy should have. Every node's parent is among them.
struct MirrorPicture {
    /// What reading a node has shown.
    enum Reading: Sendable {
        case absent
        case leftOut(reason: String)
        /// Left out because the source does not let the mirror read it.
        case denied
        /// - Parameter children: `nil` if they were not asked for.
        case node(MirroredNode, children: [String]?)

        /// Why the node is left out, if it is.
        var obstacle: String? {
            switch self {
            case .leftOut(let reason): reason
            case .denied: "the mirror may not read it (--from-auth)"
            case .absent, .node: nil
            }
        }
    }

    private(set) var nodes: [NodePath: MirroredNode] = [:]
    private(set) var leftOut: Set<NodePath> = []
    /// Those of ``leftOut`` that the mirror may not read.
    private(set) var denied: Set<NodePath> = []
    /// Where the copy may differ.
    var changed: Set<NodePath> = []
    /// About what the nodes take in memory, here and in the picture of the copy.
    private(set) var bytes = 0
    private var children: [NodePath: Set<NodePath>] = [:]

    init(roots: [NodePath]) {
        for above in roots.flatMap({ sequence(first: $0, next: \.parent).dropFirst() }) {
            nodes[above] = MirroredNode(data: [], readers: [.anyone])
        }
    }

    static func cost(of node: MirroredNode?, at path: NodePath) -> Int {
        512 + 2 * path.utf8.count + (node.map(MirrorPlan.bytes) ?? 0)
    }

    /// Takes a reading. One whose parent is not known is dropped: a parent that appears is read with its children.
    /// - Returns: the children that have to be read.
    mutating func take(_ reading: Reading, at path: NodePath) -> Set<NodePath> {
        if let parent = path.parent, nodes[parent] == nil { return [] }
        var next: Set<NodePath> = []
        switch reading {
        case .absent:
            removeSubtree(path)
            return []
        case .leftOut, .denied:
            removeSubtree(path)
            leftOut.insert(path)
            if case .denied = reading { denied.insert(path) }
        case .node(let node, let names):
            remove(path)
            nodes[path] = node
            if let names { next = (children[path] ?? []).union(names.map { path.appending($0.utf8) }) }
        }
        bytes += Self.cost(of: nodes[path], at: path)
        if let parent = path.parent { children[parent, default: []].insert(path) }
        changed.insert(path)
        return next
    }

    private mutating func removeSubtree(_ top: NodePath) {
        if let parent = top.parent { children[parent]?.remove(top) }
        var open = [top]
        while let path = open.popLast() {
            open += children.removeValue(forKey: path) ?? []
            remove(path)
        }
    }

    private mutating func remove(_ path: NodePath) {
        let node = nodes.removeValue(forKey: path)
        denied.remove(path)
        guard node != nil || leftOut.remove(path) != nil else { return }
        bytes -= Self.cost(of: node, at: path)
        changed.insert(path)
    }
}
