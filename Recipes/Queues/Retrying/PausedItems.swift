import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Synchronization

/// Moves items out of a queue's line for a pause, and back into it.
///
/// A paused item is an ``ItemRecord`` and an entry in the index of due times; see ``QueueNodes``. One transaction
/// creates both and deletes the item, and another does the reverse. So the item is always in exactly one place, and a
/// repeated or competing move fails.
final class PausedItems: QueuePart {
    /// The errors with which the servers refuse a move, which leaves the item where it is.
    static let refusals: [ZooKeeperError.Code] = [.noAuth, .invalidACL, .quotaExceeded, .badArguments, .nodeExists]

    let transactions: QueueTransactions
    private let mayCreateItems = Atomic(false)

    init(_ transactions: QueueTransactions) { self.transactions = transactions }

    var client: ZooKeeperClient { transactions.client }
    var settings: QueueSettings { transactions.settings }

    /// Pauses an item, unless this client could not move it back.
    ///
    /// - Parameter removal: the operations that take the item out of the line.
    func pause(
        _ item: QueueCandidate, by removal: [WriteOperation], for pause: Duration, deliveries: Int,
        failure: ItemRecord.Failure?
    ) async throws(ZooKeeperError) {
        // The clock's reading is rounded down, so one more millisecond keeps the pause from ending early.
        let due = client.runtime.wallTime.milliseconds(after: pause + .milliseconds(1))
        let path = nodes.item(item.name)
        let acl = try await copyableACL(client.acl(of: path).acl, at: path)
        if !mayCreateItems.load(ordering: .relaxed) {
            do throws(ZooKeeperError) {
                // This transaction cannot succeed, but servers check the permission before they notice that.
                try await client.transaction([.check(path, version: nil), .create(path, [], acl: acl)])
            } catch let error where error.code == .nodeExists || error.code == .quotaExceeded {
                mayCreateItems.store(true, ordering: .relaxed)
            }
        }
        let record = ItemRecord(
            name: item.name.text, deliveries: deliveries, since: item.since, due: due, failure: failure, item: item.data
        )
        // These checks make the request as long as the one that restores the count, so that both fit or neither does.
        let padding = item.data.count < QueuePadding.largeItemBytes ? 0 : 2 * Self.keptCount(of: record)
        _ = try await transactions.perform(
            Array(repeating: .check(path, version: nil), count: padding) + removal + [
                .create(nodes.paused(item.name), record.data, acl: acl),
                .create(nodes.dueEntry(item.name, at: due), [], acl: settings.acl),
            ], on: [item])
    }

    /// Moves paused items back into the line, each in its own transaction, and returns the error for each.
    ///
    /// - Parameter items: the nodes of the records, and the paths of their entries in the index.
    func resume(
        _ items: [(name: QueueItemName, node: NodeData, entry: String?)]
    ) async throws(ZooKeeperError) -> [ZooKeeperError?] {
        var (reads, writes) = (Pipeline(client), Pipeline(client))
        let acls = items.map { reads.acl(of: nodes.paused($0.name)) }
        await reads.send()
        let stamp = try await QueueStamp(creating: self)
        var named: Set<QueueItemName> = []
        var moves: [Result<Pending<[OperationResult]>, ZooKeeperError>] = []
        for (item, acl) in zip(items, acls) {
            do throws(ZooKeeperError) {
                let path = nodes.paused(item.name)
                let acl = try await copyableACL(acl.value(), at: path)
                guard let record = ItemRecord(item.node.bytes) else {
                    throw ZooKeeperError(.dataInconsistency, path: path, message: "the record cannot be read")
                }
                // In a recreated queue, the old name belongs to another item or will be given to one.
                let keepsName = stamp.hasIssued(item.name, before: item.node.stat.czxid)
                if keepsName { named.insert(item.name) }
                let creation =
                    keepsName
                    ? nodes.recreation(of: item.name, record.item, version: Self.keptCount(of: record), acl: acl)
                    : [.create(nodes.prefix(of: item.name), record.item, mode: .persistentSequential, acl: acl)]
                let removal = ([path] + [item.entry].compactMap(\.self)).map { WriteOperation.delete($0) }
                moves.append(.success(writes.transaction(removal + creation + stamp.checks)))
            } catch {
                moves.append(.failure(error))
            }
        }
        await writes.send()
        var results: [ZooKeeperError?] = []
        for move in moves {
            do throws(ZooKeeperError) {
                _ = try await move.get().value()
                results.append(nil)
            } catch {
                results.append(error)
            }
        }
        transactions.reader.prefer(zip(items, results).filter { $1 == nil }.map(\.0.name).filter(named.contains))
        return results
    }

    private static func keptCount(of record: ItemRecord) -> Int {
        min(record.deliveries, RecipeLimits.pausedDeliveries.value)
    }

    private func copyableACL(_ acl: [ACL], at path: String) throws(ZooKeeperError) -> [ACL] {
        guard acl.isMasked else { return acl }
        throw ZooKeeperError(.noAuth, path: path, message: "copying the item's ACL needs the admin permission")
    }
}
