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

    /// - Parameter slot: of the first child that is wanted.
    func nodeView(_ path: NodePath, from slot: Int?, mayChange: Bool) throws(HTTPError) -> JSONObject {
        guard let node = tree.find(path) else { throw HTTPError(404, "there is no such node") }
        guard let stat = stat(of: node) else {
            throw HTTPError(403, "this node's ACL does not let you read it")
        }
        let list = Array(tree.acl(of: node).prefix(Self.rowLimit))
        let acl: [JSONObject] = (may(.admin, node) ? list : AccessControl.masked(list)).map {
            [
                "scheme": $0.identity.scheme, "id": String(bytes: $0.identity.id.utf8.prefix(Self.previewBytes)),
                "permissions": $0.permissions.letters,
            ]
        }
        let children = tree.children(of: node, from: slot.flatMap(tree.node(inSlot:)), limit: Self.rowLimit + 1)
        let mayDelete = tree.parent(of: node).map { may(.delete, $0) } ?? false
        return row(node, dataBytes: HTTPLimits.data.value).adding([
            "path": path.text, "mzxid": stat.mzxid.description, "acl": acl, "aclCount": tree.acl(of: node).count,
            "rows": children.prefix(Self.rowLimit).map { row($0, dataBytes: 80) },
            "next": children.dropFirst(Self.rowLimit).first.map { Int($0.rawValue) },
            "recipe": Recipe(at: node, self)?.kind.rawValue,
            "mayWrite": mayChange && may(.write, node), "mayDelete": mayChange && mayDelete,
            "mayCreate": mayChange && may(.create, node) && stat.ephemeralOwner == .none,
        ])
    }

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

    func card(_ session: SessionID, _ report: SessionReport, rows: Int, showsIdentities: Bool) -> JSONObject {
        let paths = tree.ephemerals(of: session, limit: Self.rowLimit + 1).compactMap(path(of:)).sorted()
        return [
            "id": session.description, "timeout": report.timeoutMilliseconds, "peer": report.connection?.peer,
            "since": report.connection?.since.milliseconds, "requests": report.connection?.requests,
            "identities": showsIdentities ? report.connection?.identities.publicNames : nil,
            "nodes": paths.prefix(rows).map(\.text), "hasMore": paths.count > rows,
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
    private func row(_ node: NodeIndex, dataBytes: Int) -> JSONObject {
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
