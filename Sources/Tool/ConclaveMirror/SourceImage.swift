import ConclaveCore

/// The mirror's in-memory image of the source: the nodes that the copy should have. It includes every node's parent.
struct SourceImage {
    /// The result of reading one node at the source.
    enum Reading: Sendable {
        case absent
        case leftOut(reason: String)
        /// The node is skipped, because its ACL does not let the mirror read it.
        case denied
        /// The node was read. `children` is `nil` if its children were not listed.
        case node(MirroredNode, children: [String]?)

        /// Why the node is left out, if it is.
        var skipReason: String? {
            switch self {
            case .leftOut(let reason): reason
            case .denied: "the mirror may not read it (--from-auth)"
            case .absent, .node: nil
            }
        }
    }

    private(set) var nodes: [NodePath: MirroredNode] = [:]
    private(set) var leftOut: Set<NodePath> = []
    /// The subset of ``leftOut`` that the mirror has no permission to read.
    private(set) var denied: Set<NodePath> = []
    /// The paths at which the copy may differ from the source.
    var changed: Set<NodePath> = []
    /// An estimate of the memory that the nodes use, in this image and in the image of the copy together.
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

    /// Applies the result of a read. A node whose parent is unknown is ignored, because it will be read again when the
    /// parent appears.
    ///
    /// - Returns: the children that must be read next.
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
