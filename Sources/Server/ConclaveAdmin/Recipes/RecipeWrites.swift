import ConclaveCore
import ConclaveReplica
import ConclaveTree
import ConclaveWire
import RecipeLayouts

/// Builds the console's write actions on recipes. Each action is one transaction that makes the same writes as the
/// recipe library would, and runs with the caller's identities.
enum RecipeWrites {
    /// Returns the request arguments that identify a node in exactly the state in which the page showed it.
    static func arguments(naming node: RecipeNode) -> JSONObject {
        ["path": node.path?.text, "version": node.stat?.version, "czxid": node.stat?.czxid.description]
    }

    // MARK: Revoking

    /// Returns whether the node's owner can react to a revocation request. Only holders of locks and semaphore leases
    /// can, and kazoo's never do.
    static func isRevocable(_ node: RecipeNode, in recipe: Recipe) -> Bool {
        guard recipe.kind == .lock || recipe.kind == .semaphore && recipe.folder != recipe.path else { return false }
        guard let name = SequentialName(node.name) else { return true }
        return !name.has(ContenderMarks.kazooLock) && !name.has(ContenderMarks.kazooRead)
    }

    static func revoking(_ node: RecipeNode) throws(HTTPError) -> ClientRequest {
        guard let path = node.path, let stat = node.stat, let line = node.parent,
            let recipe = Recipe(at: line.index, node.view), isRevocable(node, in: recipe),
            recipe.standing(node.view).entries.contains(where: { $0.holds && $0.node == node.index })
        else { throw HTTPError(409, "this node holds no lock or lease that can be revoked") }
        let write = ClientRequest.setData(path: path, data: ContenderMarks.revocation, version: stat.version)
        guard SequentialName(node.name) == nil, let version = line.stat?.version else { return write }
        // Successive holders of a first-come lock use the same node name, so check the parent's version to avoid
        // revoking a later holder.
        return .multi([.check(path: recipe.folder, version: version), write])
    }

    // MARK: Publishing

    /// Returns a request that sets a node's data. If the node has a ``ConfigurationHistory``, the same transaction
    /// records the change.
    ///
    /// The history is detected without ACL checks. If the caller may not add to it, the whole write therefore fails, as
    /// it would for a publisher.
    static func setting(_ data: [UInt8], at path: NodePath, version: Int32, in server: ServerInspector)
        throws(HTTPError)
        -> ClientRequest
    {
        let tree = server.tree
        guard let root = RecipeNode(at: path, AuthorizedTreeView(tree, identities: nil)), let stat = root.stat,
            let history = root[ConfigurationChild.history], let folder = history.path,
            let limit = limit(of: history, below: root), version == -1 || version == stat.version
        else { return .setData(path: path, data: data, version: version) }
        var entries = history.oldest(history.childCount).compactMap { VersionName(String(bytes: $0.name)) }
        var writes: [ClientRequest] = [.setData(path: path, data: data, version: stat.version)]
        let name = VersionName(stat.version)
        let closed = ConfigurationHistory.closedACL(for: tree.acl(of: root.index))
        let acl = server.options.access.openNodes == .refuse ? closed : tree.acl(of: root.index)
        let isRecorded = history.child(name.text.utf8).map {
            ConfigurationHistory.closedACL(for: tree.acl(of: $0.index)) == closed
                && $0.data(limitBytes: HTTPLimits.data.value) == root.data(limitBytes: HTTPLimits.data.value)
        }
        if ConfigurationHistory.lacks(stat, among: isRecorded == true ? entries : [], limit: limit) {
            guard stat.dataLength <= HTTPLimits.data.value else {
                throw HTTPError(413, "the present value is too large for the console to record; use 'conclave config'")
            }
            let entry = folder.appending(name.text.utf8)
            if isRecorded == nil { entries.append(name) } else { writes.append(.delete(path: entry, version: -1)) }
            writes.append(create(entry, root.data(limitBytes: HTTPLimits.data.value), acl: acl))
        }
        let new = VersionName(stat.version &+ 1)
        writes += ConfigurationHistory.surplus(among: entries, adding: new, limit: limit).map {
            .delete(path: folder.appending($0.text.utf8), version: -1)
        }
        let entry = folder.appending(new.text.utf8)
        if entries.contains(new) { writes.append(.delete(path: entry, version: -1)) }
        return .multi(writes + [create(entry, data, acl: acl)])
    }

    /// Returns the limit of a history, or `nil` if the node is none.
    private static func limit(of history: RecipeNode, below root: RecipeNode) -> Int? {
        if let limit = ConfigurationHistory.limit(in: history.preview) { return limit }
        guard let stat = root.stat, let listed = history.stat, let newest = history.youngest(1).first,
            let name = VersionName(String(bytes: newest.name)),
            ConfigurationHistory.isHistory(
                listed, newest: name, of: stat, holdsValue: !newest.preview.isEmpty && newest.preview == root.preview)
        else { return nil }
        return ConfigurationHistory.largestLimit
    }

    static func rollingBack(_ root: RecipeNode, to version: Int32, in server: ServerInspector) throws(HTTPError)
        -> ClientRequest
    {
        guard let path = root.path, let stat = root.stat, let history = root[ConfigurationChild.history],
            let entry = history.child(VersionName(version).text.utf8), let size = entry.stat?.dataLength
        else { throw HTTPError(404, "the history has no version \(version) that you may read") }
        guard entry.stat?.version == 0 else {
            throw HTTPError(409, "the entry of version \(version) was altered after its publication")
        }
        guard size <= HTTPLimits.data.value else {
            throw HTTPError(413, "the value is too large for the console; use 'conclave config rollback'")
        }
        return try setting(entry.data(limitBytes: Int(size)), at: path, version: stat.version, in: server)
    }

    // MARK: Dead letters

    /// Returns the consecutive dead letters, starting at `first`, that are readable and unclaimed and fit into one
    /// transaction.
    static func letters(from first: RecipeNode, limit: Int) -> [RecipeNode] {
        guard let dead = first.parent, limit > 0 else { return [] }
        let claims = dead.sibling(adding: QueueMarks.stateSuffix)?[QueueStateChild.claims]
        var room = HTTPLimits.data.value
        return Array(
            dead.oldest(min(limit, HTTPLimits.retriedLetters.value), from: first.index).prefix { letter in
                guard let stat = letter.stat, ItemRank(letter.name) != nil else { return false }
                room -= Int(stat.dataLength)
                return room >= 0 && claims?.lists(letter.name) != true && item(in: letter) != nil
            })
    }

    /// Returns a dead letter's payload, unwrapping Curator's envelope if there is one. Returns `nil` if the envelope
    /// does not hold exactly one item.
    private static func item(in letter: RecipeNode) -> [UInt8]? {
        let data = letter.data(limitBytes: HTTPLimits.data.value)
        guard ItemLayout(of: letter.name) == .curator, let items = CuratorEnvelope.open(data) else { return data }
        return items.count == 1 ? items.first : nil
    }

    static func retrying(
        _ count: Int, from first: RecipeNode, as layout: ItemLayout, at place: ItemPlace
    ) throws(HTTPError) -> ClientRequest {
        guard let dead = first.parent, let folder = dead.path,
            let queue = dead.sibling(dropping: QueueMarks.deadSuffix),
            let path = queue.path, let stat = queue.stat
        else { throw HTTPError(409, "this node is not a dead letter of a queue that you may read") }
        guard let prefix = layout.prefix(for: place) else {
            throw HTTPError(400, "the layout \(layout.rawValue) has no such form or priority")
        }
        guard SequentialName.nextNumber(below: stat) <= SequentialName.lastNumber else {
            throw HTTPError(409, "the queue has no sequence numbers left")
        }
        let letters = letters(from: first, limit: count)
        guard letters.count == count, count > 0 else {
            throw HTTPError(409, "\(count) dead letters cannot be moved at once from here; use 'conclave queue retry'")
        }
        return .multi(
            letters.flatMap { letter -> [ClientRequest] in
                let (version, data) = (letter.stat?.version ?? 0, item(in: letter) ?? [])
                let move: [ClientRequest] = [
                    .delete(path: folder.appending(letter.name), version: version),
                    create(
                        path.appending(prefix.utf8), layout.data(for: data),
                        acl: letter.view.tree.acl(of: letter.index), isSequential: true),
                ]
                return version == 0 ? move : provingUnclaimed(letter, in: folder) + move
            })
    }

    /// Returns operations that fail if the letter is still claimed: they create and delete its claim node, or the
    /// claim's missing ancestor. Claiming raises a letter's version, so letters at version 0 do not need this check.
    private static func provingUnclaimed(_ letter: RecipeNode, in folder: NodePath) -> [ClientRequest] {
        let state = NodePath(utf8: folder.utf8 + QueueMarks.stateSuffix.utf8)
        let claims = QueueStateChild.claims.path(below: state)
        let probe = [state, claims].first { letter.view.tree.find($0) == nil } ?? claims.appending(letter.name)
        return [create(probe, [], acl: letter.view.tree.acl(of: letter.index)), .delete(path: probe, version: -1)]
    }

    /// Returns a create request for a node that gets the same ACL as `model`.
    private static func create(
        _ path: NodePath, _ data: [UInt8], acl: [ACL], isSequential: Bool = false
    ) -> ClientRequest {
        .create(
            CreateRequest(
                operation: .create, path: path, data: data, acl: acl,
                flags: isSequential ? 2 : 0, timeToLiveMilliseconds: 0))
    }
}
