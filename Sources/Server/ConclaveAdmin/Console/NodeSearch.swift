import ConclaveCore
import ConclaveTree

/// Finds and sorts the children or all descendants of a node, a step at a time.
///
/// The tree may change between steps. A node keeps its storage slot for life and the search visits each slot once, so a
/// node that exists throughout is counted exactly once. A cursor into the sibling list would not work, because it
/// becomes invalid when its node is deleted.
struct NodeSearch {
    enum Order: String, CaseIterable { case name, created, changed, size, children }

    struct Page {
        let nodes: [NodeIndex]
        let matches: Int
        let skipped: Int
        let next: SortKey?
    }

    /// The maximum number of children whose slots are collected up front. For a node with more, the search scans all
    /// slots of the tree.
    static let listedChildren = 4_096
    /// The work budget of one step. Visiting a slot, checking an ancestor or scanning eight bytes of a name costs one
    /// unit.
    private static let unitsPerStep = 2_048

    private let path: NodePath
    private let query: ListQuery<Order>
    private let isDeep: Bool
    private let slots: [NodeIndex]?
    private let slotCount: Int
    private var passed = 0
    private var ranking: Ranking<(node: NodeIndex, czxid: Zxid)>

    init(below path: NodePath, _ query: ListQuery<Order>, isDeep: Bool, in view: AuthorizedTreeView) throws(HTTPError) {
        let (tree, top) = (view.tree, try view.readableNode(at: path))
        self.path = path
        self.query = query
        self.isDeep = isDeep
        let isFew = !isDeep && tree.childCount(of: top) <= Self.listedChildren
        slots = isFew ? tree.children(of: top, limit: Self.listedChildren) : nil
        slotCount = slots?.count ?? tree.slotCount
        ranking = query.ranking()
    }

    /// Performs one step of the search. Returns the result after the last step, and `nil` before.
    mutating func advance(in view: AuthorizedTreeView) throws(HTTPError) -> Page? {
        let (tree, top) = (view.tree, try view.readableNode(at: path))
        let nameBytes = HTTPLimits.path.value
        var units = 0
        while passed < slotCount {
            guard units < Self.unitsPerStep else { return nil }
            // Slot order tends to match name and time order. Scan in the direction of the sort, because ranking is
            // cheapest when the best entries arrive first.
            let index = query.isDescending ? slotCount - 1 - passed : passed
            (passed, units) = (passed + 1, units + 1)
            guard let node = tree.node(inSlot: slots.map { Int($0[index].rawValue) } ?? index),
                isListed(node, below: top, view, &units)
            else { continue }
            let name = tree.name(of: node).prefix(nameBytes)
            units += name.count / 8
            guard query.pattern.occurs(in: name) else { continue }
            let key = SortKey(number: number(of: node, view), text: name, id: Int64(node.rawValue))
            ranking.add(key, (node, tree.storedStat(of: node).czxid))
        }
        let (found, skipped, next) = ranking.finish()
        let living = found.filter { node, czxid in
            tree.node(inSlot: Int(node.rawValue)) != nil && tree.storedStat(of: node).czxid == czxid
                && isListed(node, below: top, view, &units)
        }
        return Page(nodes: living.map(\.node), matches: ranking.count, skipped: skipped, next: next)
    }

    /// Returns whether a client could discover the node's name by listing children downward from `top`.
    private func isListed(_ node: NodeIndex, below top: NodeIndex, _ view: AuthorizedTreeView, _ units: inout Int)
        -> Bool
    {
        var (place, depth) = (node, 0)
        while let parent = view.tree.parent(of: place) {
            if parent == top { return true }
            guard isDeep, depth < HTTPLimits.path.value / 2, view.mayRead(parent) else { return false }
            (place, depth, units) = (parent, depth + 1, units + 1)
        }
        return false
    }

    /// Returns the numeric sort key of a node. All unreadable nodes get the same key, so that their position in the
    /// list does not leak their stat.
    private func number(of node: NodeIndex, _ view: AuthorizedTreeView) -> Int64 {
        switch query.order {
        case .name: 0
        case .created: view.stat(of: node)?.czxid.rawValue ?? -1
        case .changed: view.stat(of: node)?.mzxid.rawValue ?? -1
        case .size: Int64(view.stat(of: node)?.dataLength ?? -1)
        case .children: Int64(view.stat(of: node)?.numChildren ?? -1)
        }
    }
}
