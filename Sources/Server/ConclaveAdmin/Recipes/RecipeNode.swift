import ConclaveCore
import ConclaveTree
import RecipeLayouts

/// A node as seen by a caller of the console. If the caller may not read the node, only its name is visible, since
/// listing the parent reveals the name anyway.
///
/// This value references the tree, so it must not be kept beyond the time slice in which it was created.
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
    /// The text that names a contender: its data, or else the host and process in a candidate's name.
    var identity: [UInt8] {
        let data = preview
        return data.isEmpty ? CandidateLabel.process(in: name) : data
    }

    /// The number of children. Like all listings in this type, it excludes the `_pin` child that keeps a container
    /// alive.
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

    /// Returns the direct child called `name`. Names may come from user data, so a name with a slash returns `nil`
    /// instead of a deeper node.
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
