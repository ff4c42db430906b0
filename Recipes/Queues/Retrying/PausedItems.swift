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
    let transactions: QueueTransactions
    private let mayCreateItems = Atomic(false)

    init(_ transactions: QueueTransactions) { self.transactions = transactions }

    var client: ZooKeeperClient { transactions.client }
    var settings: QueueSettings { transactions.settings }

    /// Pauses an item that `removal` takes out of the line, unless this client could not move it back.
    func pause(
        _ item: QueueCandidate, by removal: [WriteOperation], for pause: Duration, deliveries: Int,
        failure: ItemRecord.Failure?
    ) async throws(ZooKeeperError) {
        // The clock's reading is rounded down, so one more millisecond keeps the pause from ending early.
        let (due, path) = (client.runtime.wallTime.milliseconds(after: pause + .milliseconds(1)), nodes.item(item.name))
        let (acl, shared) = (try await copyableACL(of: path), try await sharedACL())
        if !mayCreateItems.load(ordering: .relaxed) {
            do throws(ZooKeeperError) {
                // This transaction cannot succeed, but servers check the permission before they notice that.
                try await client.transaction([.check(path, version: nil), .create(path, [], acl: acl)])
            } catch let error where error.code == .nodeExists || error.code == .quotaExceeded {
                mayCreateItems.store(true, ordering: .relaxed)
            }
        }
        let count = min(deliveries, RecipeLimits.pausedDeliveries.value)
        let record = ItemRecord(
            name: item.name.text, deliveries: count, since: item.since, due: due, failure: failure, item: item.data)
        // These checks make the request as long as the one that restores the count, so that both fit or neither does.
        let padding = item.data.count < QueuePadding.largeItemBytes ? 0 : 2 * count
        _ = try await transactions.perform(
            Array(repeating: .check(path, version: nil), count: padding) + removal + [
                .create(nodes.paused(item.name), record.data, acl: acl),
                .create(nodes.dueEntry(item.name, at: due), [], acl: shared),
            ], on: [item], parentsACL: shared)
    }

    /// Moves an item back into the line. Returns `false` if its record or its entry in the index has gone.
    func resume(_ name: QueueItemName, entry: String?) async throws(ZooKeeperError) -> Bool {
        let (path, removal) = (nodes.paused(name), nodes.removal(ofPaused: name, entry: entry))
        do throws(ZooKeeperError) {
            let node = try await client.data(at: path)
            guard let record = ItemRecord(node.bytes), record.deliveries <= RecipeLimits.pausedDeliveries.value else {
                throw ZooKeeperError(.dataInconsistency, path: path, message: "the record cannot be read")
            }
            let (acl, stamp) = (try await copyableACL(of: path), try await QueueStamp(creating: self))
            // In a recreated queue, the old name belongs to another item or will be given to one.
            let keepsName = stamp.hasIssued(name, before: node.stat.czxid)
            let creation =
                keepsName
                ? nodes.recreation(of: name, record.item, version: record.deliveries, acl: acl)
                : [.create(nodes.prefix(of: name), record.item, mode: .persistentSequential, acl: acl)]
            try await client.transaction(removal + creation + stamp.checks)
            if keepsName { transactions.reader.prefer(name) }
            return true
        } catch let error where error.code == .noNode && removal.contains(where: { $0.path == error.path }) {
            return false
        }
    }

    private func copyableACL(of path: String) async throws(ZooKeeperError) -> [ACL] {
        let acl = try await client.acl(of: path).acl
        guard acl.isMasked else { return acl }
        throw ZooKeeperError(.noAuth, path: path, message: "copying the item's ACL needs the admin permission")
    }
}
