import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Synchronization

/// Items that change their places: to the dead letters, back from there, and apart.
extension QueueCore {
    /// Puts several items that lie in one node into nodes of their own, at the end of the queue; among the dead letters if
    /// there are no numbers for them.
    func part(_ candidate: QueueCandidate, _ contents: [[UInt8]]) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            try await move(candidate, to: nodes.prefix(of: candidate), contents.map { CuratorEnvelope.seal([$0]) })
        } catch let error where error.code == .sequenceExhausted {
            try await bury(candidate, contents)
        }
    }

    /// Moves an item to the dead letters; it is passed over if they have no numbers left.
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
            // Whether it was this client or another that moved it: it is gone.
            guard nodes.isLost(candidate, to: error) else { throw error }
        }
        state.withLock { $0.window.settleWon(candidate) }
    }

    /// After a lost answer it is tried again: if it was performed the items are gone.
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

    // MARK: - Back from the dead letters

    /// Puts dead letters back, as if they were new, the oldest first.
    ///
    /// - Parameter place: where they go.
    /// - Returns: how many there were.
    func retryDeadLetters(at place: ItemPlace, limit: Int?) async throws(ZooKeeperError) -> Int {
        let prefix = try prefix(for: place)
        let letters = deadLetters(with: client).core
        // Those that die again meanwhile are left for another time.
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

    /// Moves free items from the head elsewhere, all or none; those that others get first are left out.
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
                    // The servers may take less at once than others do.
                    guard error.code == .badArguments, drawn.count > 1 else { throw error }
                    most = drawn.count / 2
                    drawn = []
                }
            }
        }
    }
}
