import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Lets an operator examine a queue, and retry or remove single items by their names.
package struct QueueOperator: Sendable {
    private let core: QueueCore<[UInt8]>

    /// - Parameter layout: how to name a retried dead letter, unless its record says that.
    package init(_ client: ZooKeeperClient, at path: String, layout: QueueLayout = .zooKeeper) {
        core = QueueCore(
            client,
            QueueSettings(
                path: path, ordering: .arrival, layout: layout, limit: nil, deliveryLimit: nil,
                identity: client.runtime.processIdentity, acl: .clientDefault), .item)
    }

    private var client: ZooKeeperClient { core.client }
    private var nodes: QueueNodes { core.nodes }
    private var deadLetters: QueueOperator { QueueOperator(client, at: nodes.dead) }

    /// Returns the names of some items, which show the queue's form and layout. If no item is in the line, these are
    /// the names of paused items, or the original name of a dead letter.
    ///
    /// - Parameter longestListing: the most names to fetch from a server that cannot list only a few.
    package func sampleNames(longestListing: Int = .max) async throws(ZooKeeperError) -> [String] {
        var pipeline = Pipeline(client)
        let stats = [nodes.items, nodes.paused, nodes.dead].map { pipeline.exists($0) }
        await pipeline.send()
        var counts: [Int] = []
        for stat in stats { counts.append(Int(try await stat.value()?.numChildren ?? 0)) }
        guard let place = counts.firstIndex(where: { $0 > 0 }),
            counts[place] <= longestListing || place == 0 && client.confirmsPings
        else { return [] }
        pipeline = Pipeline(client)
        let answer = pipeline.names(below: [nodes.items, nodes.paused, nodes.dead][place], .newest(16))
        await pipeline.send()
        let names = try await answer.valueIfPresent()?.names ?? []
        guard place == 2 else {
            return names.map { QueueNodes.item(ofPaused: $0, ordering: .arrival)?.text ?? $0 }
        }
        return try await client.dataOfMany(names.suffix(16).map { nodes.failure(ofLetter: $0) })
            .compactMap { $0.flatMap { ItemRecord($0.bytes) }?.name }
    }

    /// See ``QueueCore/retryDeadLetters(at:keepsPlaces:limit:)``.
    package func retryDeadLetters(
        at place: ItemPlace, keepsPlaces: Bool, limit: Int?
    ) async throws(ZooKeeperError) -> Int {
        try await core.retryDeadLetters(at: place, keepsPlaces: keepsPlaces, limit: limit)
    }

    /// Ends the pause of an item. Returns `false` if no item of this name is paused.
    package func endPause(of text: String) async throws(ZooKeeperError) -> Bool {
        guard let name = QueueItemName(text, ordering: .arrival), let entry = try await dueEntry(of: name) else {
            return false
        }
        // If the record has gone meanwhile, a consumer has ended the pause.
        _ = try await core.taker.dueItems.paused.resume(name, entry: entry)
        return true
    }

    /// Moves one dead letter back into the queue. Returns `false` if there is no such letter, or a consumer has it.
    ///
    /// - Parameter keepsPlace: whether the letter gets the place and layout that its record names, instead of `place`.
    package func retry(
        letter text: String, at place: ItemPlace, keepsPlace: Bool
    ) async throws(ZooKeeperError) -> Bool {
        let letters = deadLetters.core
        guard let name = QueueItemName(text, ordering: .arrival),
            let node = try await client.dataIfPresent(at: letters.nodes.item(name)), node.stat.version >= 0
        else { return false }
        let (letter, prefix) = (QueueCandidate(name, node), try core.putter.prefix(for: place))
        let record = keepsPlace ? try await letters.browser.records(of: [letter])[0] : nil
        let items = QueueBrowser.contents(of: letter.data, in: name)
        do throws(ZooKeeperError) {
            _ = try await letters.taker.transactions.perform(
                letters.nodes.removal(of: letter, acl: core.settings.acl)
                    + items.map { core.revival(of: $0, record, orElse: prefix) }, on: [letter])
        } catch let error where letters.nodes.isLost(letter, to: error) {
            return false
        }
        try await client.deleteIfPresent(nodes.failure(ofLetter: text))
        return true
    }

    /// Removes a waiting, running or paused item. A running item's claim goes too, which cancels its delivery.
    ///
    /// - Returns: `false` if the queue has no item of this name.
    package func remove(_ text: String) async throws(ZooKeeperError) -> Bool {
        guard let name = QueueItemName(text, ordering: .arrival) else { return false }
        for _ in 0..<RecipeLimits.attempts.value {
            // One request reads all three, because the item may be moving.
            let found = try await client.read(
                [nodes.item(name), nodes.claim(name), nodes.paused(name)].map { .data($0) })
            for case .failed(let error) in found where error.code != .noNode { throw error }
            do throws(ZooKeeperError) {
                if case .data(let node) = found[0] {
                    guard node.stat.version >= 0 else { throw ZooKeeperError(.badArguments, path: nodes.item(name)) }
                    let item = QueueCandidate(name, node)
                    // Every claim raises the version, so an item that was free and has the same version is still free.
                    var operations = nodes.finishing(item)
                    if case .failed = found[1] { operations.removeFirst() }
                    _ = try await core.taker.transactions.perform(operations, on: [item])
                    if let origin = nodes.origin { try await client.deleteIfPresent(origin.failure(ofLetter: text)) }
                    return true
                }
                guard case .data = found[2] else { return false }
                guard let entry = try await dueEntry(of: name) else { continue }
                try await client.transaction(nodes.removal(ofPaused: name, entry: entry))
                return true
            } catch let error where error.code == .noNode || error.code == .badVersion {
                // A consumer has claimed, paused or resumed the item meanwhile.
            }
        }
        throw ZooKeeperError(.badVersion, path: nodes.item(name), message: "the item has changed repeatedly")
    }

    /// Returns the path of a paused item's entry in the index of due times. The result is `nil` if the item is not
    /// paused, and holds `nil` if its entry is missing.
    private func dueEntry(of name: QueueItemName) async throws(ZooKeeperError) -> String?? {
        let path = nodes.paused(name)
        for _ in 0..<RecipeLimits.attempts.value {
            guard let node = try await client.dataIfPresent(at: path) else { return nil }
            guard let due = ItemRecord(node.bytes)?.dueMilliseconds else { return .some(nil) }
            let entry = nodes.dueEntry(name, at: due)
            if try await client.exists(entry) != nil { return entry }
            // The entry has also gone if the pause has ended meanwhile, and the item may have a new pause already.
            if try await client.exists(path)?.czxid == node.stat.czxid { return .some(nil) }
        }
        throw ZooKeeperError(.badVersion, path: nodes.item(name), message: "the item has changed repeatedly")
    }
}
