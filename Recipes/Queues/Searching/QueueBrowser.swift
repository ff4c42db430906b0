import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Reads the items of a queue without taking them.
struct QueueBrowser: Sendable {
    let client: ZooKeeperClient
    let nodes: QueueNodes
    let ordering: QueueOrdering

    /// Returns the first `limit` items, each with the consumer that has claimed it.
    func list(limit: Int) async throws(ZooKeeperError) -> [QueueEntry] {
        var entries: [QueueEntry] = []
        try await forEach(limit: limit) { entries.append($0) }
        return entries
    }

    /// Passes the first `limit` items to `body`. Reads them in batches, so that only one batch is in memory at a time.
    func forEach(limit: Int, _ body: (QueueEntry) -> Void) async throws(ZooKeeperError) {
        var names: [QueueItemName]
        let claims: Set<NodeName>
        do {
            names = try await client.children(of: nodes.items).names
                .compactMap { QueueItemName($0, ordering: ordering) }.sorted()
            claims = Set(names: try await client.childrenIfPresent(of: nodes.claims))
        } catch let error where error.code == .noNode {
            return
        }
        names = Array(names.prefix(max(0, limit)))
        var batch = ReadBatch(count: 16)
        var start = 0
        while start < names.count {
            let shown = names[start..<min(start + batch.count, names.count)]
            start = shown.endIndex
            let items = try await client.dataOfMany(shown.map(nodes.item))
            batch.learn(items.lazy.map { $0?.bytes.count ?? 0 }.max())
            let claimed = shown.filter { claims.contains($0.text) }
            let claimers = try await client.dataOfMany(claimed.map(nodes.claim))
            let holders = Dictionary(uniqueKeysWithValues: zip(claimed.map { NodeName($0.text) }, claimers))
            for (name, node) in zip(shown, items) {
                if let node { body(entry(name, node, claim: holders[NodeName(name.text)] ?? nil)) }
            }
        }
    }

    private func entry(_ name: QueueItemName, _ node: NodeData, claim: NodeData?) -> QueueEntry {
        let content = Self.contents(of: node.bytes, in: name)
        return QueueEntry(
            name: name.text, bytes: content.count == 1 ? content[0] : node.bytes,
            deliveries: Int(node.stat.version),
            sinceMilliseconds: node.stat.ctime, rank: ordering == .arrival ? nil : name.rank,
            consumer: claim.map { QueueClaim.identity(in: $0.bytes) })
    }

    /// Returns the payloads stored in an item's node. There is one, unless Curator packed several into its envelope.
    static func contents(of bytes: [UInt8], in name: QueueItemName) -> [[UInt8]] {
        guard name.text.utf8.starts(with: QueueMarks.curator.utf8) else { return [bytes] }
        return CuratorEnvelope.open(bytes) ?? [bytes]
    }
}
