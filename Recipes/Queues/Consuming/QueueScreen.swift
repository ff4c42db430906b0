import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Decodes the items that a consumer has drawn. It moves those that cannot be delivered to the dead letters.
struct QueueScreen<Item: Sendable>: QueuePart {
    let reader: QueueReader
    let dueItems: DueItems
    let earlierPauses: EarlierPauses
    let coding: ValueCoding<Item>

    var transactions: QueueTransactions { dueItems.paused.transactions }
    var client: ZooKeeperClient { reader.client }
    var settings: QueueSettings { reader.settings }

    /// Returns up to `count` deliverable items to try, or none if no item is free.
    ///
    /// - Parameter claims: whether the caller will claim the items, so that the delivery limit applies.
    func draw(upTo count: Int, claims: Bool, from snapshot: QueueSnapshot? = nil) async throws(ZooKeeperError)
        -> [DrawnItem<Item>]
    {
        var snapshot = snapshot
        while true {
            if try await dueItems.returnToLine() > 0 { snapshot = nil }
            let candidates = try await reader.draw(upTo: count, from: snapshot)
            let drawn = try await deliverable(withoutEarlierPauses(withSafeVersions(candidates)), claims: claims)
            if candidates.isEmpty || !drawn.isEmpty { return drawn }
        }
    }

    /// Skips the items whose version has overflowed, because a write with the version -1 would not be conditional.
    private func withSafeVersions(_ candidates: [QueueCandidate]) -> [QueueCandidate] {
        for candidate in candidates where candidate.version < 0 {
            reader.skip(candidate)
            report(Undeliverable.versionOverflow, "the item \(candidate.name.text) is skipped")
        }
        return candidates.filter { $0.version >= 0 }
    }

    private func withoutEarlierPauses(_ candidates: [QueueCandidate]) async throws(ZooKeeperError) -> [QueueCandidate] {
        do {
            let paused = try await earlierPauses.convert(candidates)
            guard !paused.isEmpty else { return candidates }
            reader.recordWins(paused)
            return candidates.filter { !paused.contains($0) }
        } catch {
            reader.giveBack(candidates)
            throw error
        }
    }

    /// Decodes the candidates and returns the deliverable ones. A node with several Curator items is split. An item
    /// that cannot be decoded, or has reached the delivery limit, goes to the dead letters.
    private func deliverable(_ candidates: [QueueCandidate], claims: Bool) async throws(ZooKeeperError) -> [DrawnItem<
        Item
    >] {
        let deliveryLimit = claims ? settings.deliveryLimit ?? .max : .max
        var usable: [DrawnItem<Item>] = []
        for (place, candidate) in candidates.enumerated() {
            let contents = QueueBrowser.contents(of: candidate.data, in: candidate.name)
            let problem: any Error
            do {
                guard contents.count == 1 else { throw Undeliverable.notOneItem }
                guard candidate.version < deliveryLimit else { throw Undeliverable.deliveryLimit }
                let item = try coding.read(contents[0])
                usable.append(DrawnItem(item: item, candidate: candidate, bytes: contents[0]))
                continue
            } catch {
                problem = error
            }
            do {
                if contents.count > 1 {
                    try await split(candidate, contents)
                } else {
                    try await moveToDeadLetters(candidate, contents, because: problem)
                }
            } catch {
                let untried = usable.map(\.candidate) + candidates[place...]
                reader.giveBack(untried)
                throw error
            }
        }
        return usable
    }

    /// Splits a node that holds several Curator items into one node for each, at the end of the queue. The items go to
    /// the dead letters if the queue's sequence numbers are exhausted.
    private func split(_ candidate: QueueCandidate, _ contents: [[UInt8]]) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            try await move(candidate, to: nodes.prefix(of: candidate.name), contents.map { CuratorEnvelope.seal([$0]) })
        } catch let error where error.code == .sequenceExhausted {
            try await moveToDeadLetters(candidate, contents, because: error)
        }
    }

    /// Moves an item to the dead letters. If their sequence numbers are exhausted, this client skips the item instead.
    private func moveToDeadLetters(
        _ candidate: QueueCandidate, _ contents: [[UInt8]], because problem: any Error
    ) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            let letter = NodePath.text(of: QueueMarks.zooKeeper, below: nodes.dead)
            guard let results = try await move(candidate, to: letter, contents) else { return }
            await transactions.recordDeadLetters(in: results, from: candidate, because: problem.descriptionForEvents)
            reportDeadLetter(candidate.name.text, because: problem)
        } catch let error where error.code == .sequenceExhausted {
            reader.skip(candidate)
            report(problem, "the item \(candidate.name.text) is skipped, since the dead letters have no numbers left")
        }
    }

    /// Returns the transaction's results, which are empty if its reply was lost; `nil` if another consumer got the item
    /// first.
    @discardableResult
    private func move(
        _ candidate: QueueCandidate, to path: String, _ payloads: [[UInt8]]
    ) async throws(ZooKeeperError) -> [OperationResult]? {
        var results: [OperationResult] = []
        let creates = payloads.map {
            WriteOperation.create(path, $0, mode: .persistentSequential, acl: settings.acl)
        }
        do throws(ZooKeeperError) {
            results = try await client.runToEnd { () async throws(ZooKeeperError) in
                try await transactions.move([candidate], creates)
            }
        } catch {
            // Ignore the error if the item has already been moved or taken, whether by this client or by another.
            guard nodes.isLost(candidate, to: error) else { throw error }
            guard error.code == .noNode, error.mayHaveWritten else {
                reader.recordLoss(candidate)
                return nil
            }
        }
        reader.recordWins([candidate])
        return results
    }
}

extension QueuePart {
    func reportDeadLetter(_ name: String, because problem: any Error) {
        report(problem, "the item \(name) goes to the dead letters")
    }
}

/// A decoded item from the read-ahead window, which the caller can now try to take or claim.
struct DrawnItem<Item: Sendable>: Sendable {
    let item: Item
    let candidate: QueueCandidate
    /// The item's bytes, without Curator's envelope.
    let bytes: [UInt8]
}

/// Why an item is not delivered, apart from an error in decoding it.
enum Undeliverable: String, Error, CustomStringConvertible {
    case notOneItem = "its node does not hold exactly one item"
    case deliveryLimit = "it has reached the delivery limit"
    case versionOverflow = "its node has been written more than 2³¹ times"

    var description: String { rawValue }
}
