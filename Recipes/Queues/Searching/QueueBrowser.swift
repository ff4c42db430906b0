import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Reads the items of a queue without taking them.
struct QueueBrowser: Sendable {
    let client: ZooKeeperClient
    let nodes: QueueNodes
    let ordering: QueueOrdering

    /// Returns the first `limit` items. A paused item has the place to which it will return.
    func list(limit: Int) async throws(ZooKeeperError) -> [QueueEntry] {
        var entries: [QueueEntry] = []
        try await forEach(limit: limit) { entries.append($0) }
        return entries
    }

    /// Passes the first `limit` items to `body`. Reads them in batches, so that only one batch is in memory at a time.
    func forEach(limit: Int, _ body: (QueueEntry) -> Void) async throws(ZooKeeperError) {
        guard limit > 0 else { return }
        let children = try await children(upTo: limit)
        let inLine = children.inLine.compactMap { QueueItemName($0, ordering: ordering) }
        let paused = children.paused.compactMap { QueueNodes.item(ofPaused: $0, ordering: ordering) }
        let all = inLine.map { (name: $0, isPaused: false) } + paused.map { (name: $0, isPaused: true) }
        var (rest, batch) = (all.sorted { $0.name < $1.name }.prefix(limit), ReadBatch(count: 16))
        while !rest.isEmpty {
            let shown = Array(rest.prefix(batch.count))
            rest = rest.dropFirst(shown.count)
            let found = try await client.dataOfMany(shown.map { $1 ? nodes.paused($0) : nodes.item($0) })
            batch.learn(found.lazy.map { $0?.bytes.count ?? 0 }.max())
            let items = zip(shown, found).compactMap { item, node in
                node.map { (candidate: QueueCandidate(item.name, $0), isPaused: item.isPaused) }
            }
            let claimed = items.filter { !$1 && $0.version != 0 }.map(\.candidate.name)
            let holders = Dictionary(
                uniqueKeysWithValues: zip(claimed, try await client.dataOfMany(claimed.map(nodes.claim))))
            for ((item, isPaused), record) in zip(items, try await records(of: items.map(\.candidate))) {
                let claim = isPaused ? nil : holders[item.name] ?? nil
                body(entry(item, isPaused ? ItemRecord(item.data) : record, claim: claim))
            }
        }
    }

    /// Lists the paused items, and at least the first `limit` items in the line.
    private func children(upTo limit: Int) async throws(ZooKeeperError) -> (inLine: [String], paused: [String]) {
        // On a new connection, the first reply tells the client whether its server can list the head of a queue.
        if ordering == .arrival, !client.confirmsPings, client.awaitsConfirmation {
            _ = try await client.exists(nodes.items)
        }
        if ordering == .arrival, client.confirmsPings {
            var pipeline = Pipeline(client)
            let (head, paused) = (
                pipeline.names(below: nodes.items, .first(limit)), pipeline.names(below: nodes.paused)
            )
            await pipeline.send()
            let names = try await head.valueIfPresent()?.names ?? []
            // The nodes of another recipe may have taken the places of items.
            if names.count != limit || names.allSatisfy({ QueueItemName($0, ordering: ordering) != nil }) {
                return (names, try await paused.valueIfPresent()?.names ?? [])
            }
        }
        // One request lists both, so that an item that is being paused or resumed is listed exactly once.
        var listings: [[String]] = []
        for result in try await client.read([nodes.items, nodes.paused].map { .children($0) }) {
            if case .failed(let error) = result, error.code != .noNode { throw error }
            if case .children(let names) = result { listings.append(names) } else { listings.append([]) }
        }
        return (listings[0], listings[1])
    }

    /// Returns the record of each dead letter that has one. The items of an ordinary queue have none.
    func records(of letters: [QueueCandidate]) async throws(ZooKeeperError) -> [ItemRecord?] {
        guard let origin = nodes.origin else { return letters.map { _ in nil } }
        let records = try await client.dataOfMany(letters.map { origin.failure(ofLetter: $0.name.text) })
        return zip(letters, records).map { letter, record in
            // A record that is older than its letter belongs to an earlier letter of that name.
            record.flatMap { $0.stat.mzxid > letter.created ? ItemRecord($0.bytes) : nil }
        }
    }

    private func entry(_ item: QueueCandidate, _ record: ItemRecord?, claim: NodeData?) -> QueueEntry {
        let paused = record?.dueMilliseconds == nil ? nil : record
        let data = paused?.item ?? item.data
        let content = Self.contents(of: data, in: item.name)
        return QueueEntry(
            name: item.name.text, bytes: content.count == 1 ? content[0] : data,
            deliveries: record?.deliveries ?? Int(item.version),
            sinceMilliseconds: paused?.sinceMilliseconds ?? item.since,
            rank: ordering == .arrival ? nil : item.name.rank,
            consumer: claim.map { QueueClaim.identity(in: $0.bytes) }, claimedMilliseconds: claim?.stat.ctime,
            retryMilliseconds: paused?.dueMilliseconds, originalName: paused == nil ? record?.name : nil,
            lastFailure: record?.failure?.text, failedMilliseconds: record?.failure?.milliseconds)
    }

    /// Returns the payloads stored in an item's node. There is one, unless Curator packed several into its envelope.
    static func contents(of bytes: [UInt8], in name: QueueItemName) -> [[UInt8]] {
        guard name.text.utf8.starts(with: QueueMarks.curator.utf8) else { return [bytes] }
        return CuratorEnvelope.open(bytes) ?? [bytes]
    }
}
