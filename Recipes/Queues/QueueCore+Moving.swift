import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Synchronization

/// Items that change their places: to the dead letters, back from there, and apart.
extension QueueCore {
    /// Splits a node that holds several Curator items into one node for each, at the end of the queue. The items go to
    /// the dead letters if the queue's sequence numbers are exhausted.
    func part(_ candidate: QueueCandidate, _ contents: [[UInt8]]) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            try await move(candidate, to: nodes.prefix(of: candidate), contents.map { CuratorEnvelope.seal([$0]) })
        } catch let error where error.code == .sequenceExhausted {
            try await bury(candidate, contents)
        }
    }

    /// Moves an item to the dead letters. If their sequence numbers are exhausted, this client skips the item instead.
    func bury(_ candidate: QueueCandidate, _ contents: [[UInt8]]) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            try await move(candidate, to: NodePath.text(of: QueueMarks.zooKeeper, below: nodes.dead), contents)
        } catch let error where error.code == .sequenceExhausted {
            state.withLock { $0.window.passOver(candidate) }
        }
    }

    private func move(
        _ candidate: QueueCandidate, to path: String, _ payloads: [[UInt8]]
    ) async throws(ZooKeeperError) {
        let creates = payloads.map {
            WriteOperation.create(path, $0, mode: .persistentSequential, acl: settings.acl)
        }
        do throws(ZooKeeperError) {
            try await client.runToEnd { () async throws(ZooKeeperError) in
                try await self.move([candidate], creates)
            }
        } catch {
            // Ignore the error if the item has already been moved or taken, whether by this client or by another.
            guard nodes.isLost(candidate, to: error) else { throw error }
        }
        state.withLock { $0.window.settleWon(candidate) }
    }

    /// Removes the candidates and performs `creates` in one transaction. Retrying after a lost reply is safe: if the
    /// first transaction was applied, the candidates are gone and the retry fails.
    private func move(
        _ candidates: [QueueCandidate], _ creates: [WriteOperation]
    ) async throws(ZooKeeperError) {
        let operations = candidates.flatMap { nodes.removal(of: $0, acl: settings.acl) } + creates
        while true {
            do throws(ZooKeeperError) {
                _ = try await perform(operations, on: candidates)
                return
            } catch {
                try await recover(from: error)
            }
        }
    }

    /// Moves dead letters back into the queue as new items, oldest first.
    ///
    /// - Parameter place: the position, priority or due time that the items get.
    /// - Returns: the number of items moved.
    func retryDeadLetters(at place: ItemPlace, limit: Int?) async throws(ZooKeeperError) -> Int {
        let prefix = try prefix(for: place)
        let letters = deadLetters(with: client).core
        // Fix the count now, so that this call does not retry items that become dead letters again while it runs.
        let limit = min(limit ?? .max, try await letters.count())
        let path = NodePath.text(of: prefix, below: nodes.items)
        var count = 0
        while count < limit {
            guard QueueAdmission.hasNumbers(try await lookSurely().queue) else {
                throw ZooKeeperError(.sequenceExhausted, path: settings.path)
            }
            let moved = try await letters.moveFirst(upTo: min(limit - count, Self.batchLimit)) { [settings] letter in
                .create(path, settings.layout.data(for: letter), mode: .persistentSequential, acl: settings.acl)
            }
            guard moved > 0 else { break }
            count += moved
        }
        return count
    }

    /// Atomically replaces up to `count` free items at the head with the nodes that `create` describes, and returns how
    /// many were moved. Skips items that other clients get first.
    private func moveFirst(
        upTo count: Int, _ create: @escaping @Sendable ([UInt8]) -> WriteOperation
    ) async throws(ZooKeeperError) -> Int {
        var most = count
        while true {
            var drawn = try await draw(upTo: most, claims: true)
            if drawn.isEmpty { return 0 }
            while !drawn.isEmpty {
                do throws(ZooKeeperError) {
                    let letters = drawn
                    let moved = try await settle(&drawn) { () async throws(ZooKeeperError) in
                        try await self.move(letters.map(\.candidate), letters.map { create($0.bytes) })
                        return letters.count
                    }
                    if let moved { return moved }
                } catch {
                    // The batch may exceed these servers' request size limit, so retry with half as many items.
                    guard error.code == .badArguments, drawn.count > 1 else { throw error }
                    most = drawn.count / 2
                    drawn = []
                }
            }
        }
    }
}
