import ConclaveCore
import ConclaveReplica
import ConclaveTree
import RecipeLayouts

/// What the console shows of nodes. Zxids and sessions are texts: browsers have no integers of 64 bits.
extension AuthorizedTreeView {
    /// Children, entries of a list, or entries of one recipe in one answer.
    static let rowLimit = 100
    /// Recipes or sessions in one answer, and the entries of each.
    static let cardLimit = 24
    static let cardRowLimit = 6
    private static let previewBytes = 1_024
    private static let claimBytes = 256

    /// The survey only says where to look. Each recipe is recognised again, by what the caller may read now.
    func recipesView(_ candidates: some Sequence<Recipe>, at wall: WallTime) -> JSONObject {
        var cards: [JSONObject] = []
        for candidate in candidates {
            guard let recipe = find(candidate.folder).flatMap({ Recipe(at: $0, self) }), recipe.kind == candidate.kind
            else { continue }
            guard cards.count < Self.cardLimit else { return ["recipes": cards, "next": recipe.folder.text] }
            cards.append(card(recipe, rows: Self.cardRowLimit, at: wall))
        }
        return ["recipes": cards]
    }

    func card(_ recipe: Recipe, rows: Int, at wall: WallTime) -> JSONObject {
        let standing = recipe.standing(self)
        let entries = standing.entries.prefix(rows).map { node, holds -> JSONObject in
            let name = SequentialName(tree.name(of: node))
            let entry = row(node, dataBytes: Self.previewBytes).adding(["holds": holds, "path": path(of: node)?.text])
            guard recipe.kind == .queue else { return entry.adding(["isShared": name?.isShared]) }
            return entry.adding(item(node, name, claim: recipe.claim(of: node, self)))
        }
        return [
            "kind": recipe.kind.rawValue, "path": recipe.path.text, "folder": recipe.folder.text,
            "count": standing.count, "holders": standing.holders, "waiters": standing.waiters,
            "longestWait": standing.longestWaitMilliseconds(self, at: wall), "rows": entries,
        ]
    }

    /// What the layout of a queue says about an item. `shown` is the range of the data that a user has given.
    private func item(_ node: NodeIndex, _ name: SequentialName?, claim: NodeIndex?) -> JSONObject {
        let shown = { (range: Range<Int>?) -> JSONObject in ["shown": range.map { [$0.lowerBound, $0.upperBound] }] }
        var item = shown(data(of: node, limitBytes: Self.previewBytes).flatMap(CuratorEnvelope.firstItem))
        if let name, case .due(let milliseconds) = QueueMarks.place(name.prefix) { item.add(["due": milliseconds]) }
        guard let claim else { return item }
        let consumer = data(of: claim, limitBytes: Self.claimBytes).map(QueueMarks.consumer)
        return item.adding(["claim": row(claim, dataBytes: Self.claimBytes).adding(shown(consumer?.indices))])
    }

    /// The name belongs to the parent, which the caller has checked. All else needs the right to read the node itself.
    func row(_ node: NodeIndex, dataBytes: Int) -> JSONObject {
        let name: JSONObject = ["name": String(bytes: tree.name(of: node).prefix(HTTPLimits.path.value))]
        guard let stat = stat(of: node), let data = data(of: node, limitBytes: dataBytes) else {
            return name.adding(["closed": true])
        }
        return name.adding([
            "data": Base64.encode(data), "size": stat.dataLength, "children": stat.numChildren, "version": stat.version,
            "created": stat.ctime, "changed": stat.mtime, "czxid": stat.czxid.description,
            "session": stat.ephemeralOwner == .none ? nil : stat.ephemeralOwner.description,
        ])
    }
}

extension [Identity] {
    /// What has been proven, without hashes.
    var publicNames: [String] {
        filter { ![.ip, .superUser].contains(Scheme(rawValue: $0.scheme)) }
            .map { "\($0.scheme):\(AccessControl.publicName(of: $0))" }
    }
}
