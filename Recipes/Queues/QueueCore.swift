import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The parts that implement a FIFO, priority or delay queue in one session.
///
/// A put creates sequential nodes. A take deletes an item, and a claim creates an ephemeral node that reserves the item
/// for one consumer; ``QueueNodes`` shows the layout.
final class QueueCore<Item: QueueItem>: QueuePart {
    let client: ZooKeeperClient
    let settings: QueueSettings
    let putter: QueuePutter
    let taker: QueueTaker<Item>

    init(_ client: ZooKeeperClient, _ settings: QueueSettings) {
        let reader = QueueReader(client, settings)
        let transactions = QueueTransactions(reader)
        (self.client, self.settings) = (client, settings)
        putter = QueuePutter(transactions)
        taker = QueueTaker(reader: reader, transactions: transactions)
    }

    var browser: QueueBrowser { QueueBrowser(client: client, nodes: nodes, ordering: settings.ordering) }

    /// Returns the queue that holds this queue's undeliverable items.
    func deadLetters(with sessions: any SessionSource) -> DistributedQueue<[UInt8]> {
        DistributedQueue<[UInt8]>(
            sessions, at: nodes.dead, deliveries: nil, identity: settings.identity, acl: settings.acl)
    }

    /// Moves dead letters back into the queue as new items, oldest first.
    ///
    /// - Parameter place: the position, priority or due time that the items get.
    /// - Returns: the number of items moved.
    func retryDeadLetters(at place: ItemPlace, limit: Int?) async throws(ZooKeeperError) -> Int {
        let prefix = try putter.prefix(for: place)
        let letters = deadLetters(with: client).core
        // Fix the count now, so that this call does not retry items that become dead letters again while it runs.
        let limit = min(limit ?? .max, try await letters.putter.count())
        let path = NodePath.text(of: prefix, below: nodes.items)
        var count = 0
        while count < limit {
            guard QueueAdmission.hasSequenceNumbers(try await putter.statWithRetry().queue) else {
                throw ZooKeeperError(.sequenceExhausted, path: settings.path)
            }
            let moved = try await letters.taker.moveFirst(upTo: min(limit - count, RecipeLimits.putBatch.value)) {
                [settings] letter in
                .create(path, settings.layout.data(for: letter), mode: .persistentSequential, acl: settings.acl)
            }
            guard moved > 0 else { break }
            count += moved
        }
        return count
    }
}
