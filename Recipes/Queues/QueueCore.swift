import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The parts that implement a FIFO, priority or delay queue in one session.
///
/// A put creates sequential nodes. A take deletes an item, and a claim creates an ephemeral node that reserves the item
/// for one consumer; ``QueueNodes`` shows the layout.
final class QueueCore<Item: Sendable>: QueuePart {
    let client: ZooKeeperClient
    let settings: QueueSettings
    let putter: QueuePutter
    let taker: QueueTaker<Item>

    init(_ client: ZooKeeperClient, _ settings: QueueSettings, _ coding: ValueCoding<Item>) {
        let reader = QueueReader(client, settings)
        let transactions = QueueTransactions(reader)
        (self.client, self.settings) = (client, settings)
        putter = QueuePutter(transactions)
        let paused = PausedItems(transactions)
        taker = QueueTaker(
            reader: reader, dueItems: DueItems(paused), earlierPauses: EarlierPauses(paused), coding: coding)
    }

    var browser: QueueBrowser { QueueBrowser(client: client, nodes: nodes, ordering: settings.ordering) }

    /// Returns the queue that holds this queue's undeliverable items.
    func deadLetters(with sessions: any SessionSource) -> DistributedQueue<[UInt8]> {
        DistributedQueue<[UInt8]>(
            sessions, at: nodes.dead, deliveries: nil, identity: settings.identity, acl: settings.acl)
    }

    /// Moves dead letters back into the queue as new items, oldest first, as far as the queue has room.
    ///
    /// - Parameters:
    ///   - place: the position, priority or due time that the items get.
    ///   - keepsPlaces: whether a letter that has a record gets its original place and layout instead.
    /// - Returns: the number of items moved.
    func retryDeadLetters(at place: ItemPlace, keepsPlaces: Bool = false, limit: Int?) async throws(ZooKeeperError)
        -> Int
    {
        let prefix = try putter.prefix(for: place)
        let letters = deadLetters(with: client).core
        // Fix the count now, so that this call does not retry items that become dead letters again while it runs.
        let limit = min(limit ?? .max, try await letters.putter.count())
        var count = 0
        while count < limit {
            let room = try await putter.countRoom().room
            let most = min(limit - count, RecipeLimits.putBatch.value, room.places)
            guard most > 0 else { break }
            let acl = try await putter.acl(forReserving: settings.limit == nil ? nil : room)
            let reservation = settings.limit == nil ? [] : [room.reservation(in: nodes, acl: acl)]
            do throws(ZooKeeperError) {
                let moved = try await letters.taker.moveFirst(upTo: most) { [self] drawn throws(ZooKeeperError) in
                    let records = keepsPlaces ? try await letters.browser.records(of: drawn.map(\.candidate)) : []
                    return reservation
                        + drawn.indices.map {
                            revival(of: drawn[$0].bytes, keepsPlaces ? records[$0] : nil, orElse: prefix)
                        }
                }
                guard moved > 0 else { break }
                count += moved
            } catch let error where nodes.isTakenRoom(error) {
                // Another producer was faster, so the room is counted again.
            }
        }
        if count > 0 { await client.wait(for: deleteRecordsOfFormerLetters()) }
        return count
    }

    /// Returns the operation that makes a new item of a dead letter, with the place and layout that its record names.
    func revival(of letter: [UInt8], _ record: ItemRecord?, orElse prefix: String) -> WriteOperation {
        var (path, data) = (NodePath.text(of: prefix, below: nodes.items), settings.layout.data(for: letter))
        if let name = record.flatMap({ QueueItemName($0.name, ordering: .arrival) }),
            let layout = ItemLayout(of: ArraySlice(name.text.utf8))
        {
            (path, data) = (nodes.prefix(of: name), layout.data(for: letter))
        }
        return .create(path, data, mode: .persistentSequential, acl: settings.acl)
    }
}
