import ConclaveCore
import ConclaveTree
import RecipeLayouts

/// A node as the caller may see it. Of one that it may not read there is only the name, which belongs to the parent.
///
/// It holds the tree, and must not outlive the slice of work that made it.
struct RecipeNode {
    static let previewBytes = 1_024

    let index: NodeIndex
    let view: AuthorizedTreeView

    init(_ index: NodeIndex, _ view: AuthorizedTreeView) {
        self.index = index
        self.view = view
    }

    init?(at path: NodePath, _ view: AuthorizedTreeView) {
        guard let index = view.find(path) else { return nil }
        self.init(index, view)
    }

    var name: ArraySlice<UInt8> { view.tree.name(of: index).prefix(HTTPLimits.path.value) }
    var path: NodePath? { view.path(of: index) }
    var stat: Stat? { view.stat(of: index) }
    /// The owner of an ephemeral node.
    var session: SessionID? { stat.flatMap { $0.ephemeralOwner == SessionID.none ? nil : $0.ephemeralOwner } }
    var parent: RecipeNode? { view.tree.parent(of: index).map { RecipeNode($0, view) } }
    var preview: [UInt8] { data(limitBytes: Self.previewBytes) }

    /// Without the pin, as all lists here.
    var childCount: Int {
        guard view.mayRead(index) else { return 0 }
        return view.tree.childCount(of: index) - (lists(RecipeMarks.pinName.utf8) ? 1 : 0)
    }

    func data(limitBytes: Int) -> [UInt8] { view.data(of: index, limitBytes: limitBytes) ?? [] }
    func may(_ permission: Permissions) -> Bool { view.may(permission, index) }

    func oldest(_ limit: Int, from first: NodeIndex? = nil) -> [RecipeNode] {
        listed(view.tree.children(of: index, from: first, limit: limit + 1), limit)
    }

    func youngest(_ limit: Int) -> [RecipeNode] {
        listed(view.tree.youngestChildren(of: index, limit: limit + 1), limit)
    }

    func lists(_ name: some Sequence<UInt8>) -> Bool { child(name) != nil }

    /// Names come from users' data too: one with a slash leads nowhere.
    func child(_ name: some Sequence<UInt8>) -> RecipeNode? {
        guard let found = path.flatMap({ view.tree.find($0.appending(name)) }), view.tree.parent(of: found) == index
        else { return nil }
        return RecipeNode(found, view)
    }

    subscript(part: some FixedChildren) -> RecipeNode? { child(part.rawValue.utf8) }

    func sibling(adding suffix: String) -> RecipeNode? { parent?.child(Array(name) + Array(suffix.utf8)) }

    func sibling(dropping suffix: String) -> RecipeNode? {
        let count = suffix.utf8.count
        guard name.count > count, name.suffix(count).elementsEqual(suffix.utf8) else { return nil }
        return parent?.child(name.dropLast(count))
    }

    private func listed(_ children: [NodeIndex], _ limit: Int) -> [RecipeNode] {
        guard view.mayRead(index) else { return [] }
        return children.filter { !view.tree.name(of: $0).elementsEqual(RecipeMarks.pinName.utf8) }.prefix(limit)
            .map { RecipeNode($0, view) }
    }
}
