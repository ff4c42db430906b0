import ConclaveClient
import ConclaveCore
import Synchronization

/// Converts the pauses that release 0.4.0 stores.
///
/// That release leaves a paused item in the line. A record below `_pauses` holds the milliseconds of the pause, which
/// count from the record's `mtime`. The servers delete that folder with its last record, and then this type sends no
/// requests.
final class EarlierPauses: QueuePart {
    private let paused: PausedItems
    private let folder = Mutex<(exists: Bool, change: Watch)?>(nil)
    private let sweeps = OncePerInterval(.seconds(1))

    init(_ paused: PausedItems) { self.paused = paused }

    var client: ZooKeeperClient { paused.client }
    var settings: QueueSettings { paused.settings }

    /// Moves the candidates whose pause is not over out of the line, and returns those that the caller must not try.
    func convert(_ candidates: [QueueCandidate]) async throws(ZooKeeperError) -> [QueueCandidate] {
        let delivered = candidates.filter { $0.version != 0 }
        guard !delivered.isEmpty else { return [] }
        do throws(ZooKeeperError) {
            return try await makeAttempt().repeating { () throws(ZooKeeperError) in
                guard try await mayHaveRecords() else { return [] }
                let records = try await client.dataOfMany(delivered.map { nodes.earlierPause($0.name) })
                var gone: [QueueCandidate] = []
                for case (let item, let record?) in zip(delivered, records) {
                    if try await convert(item, record) { gone.append(item) }
                }
                // A consumer that has stopped has probably left more of them, which must not delay the healthy jobs.
                if !gone.isEmpty, sweeps.take(at: NodeName(nodes.items), now: client.runtime.now) {
                    try await convertAll(except: gone)
                }
                return gone
            }
        } catch {
            throw error.withoutWrite
        }
    }

    /// Converts the pauses of all items that have no claim, many at a time.
    private func convertAll(except done: [QueueCandidate]) async throws(ZooKeeperError) {
        let claims = try await client.childrenIfPresent(of: nodes.claims)
        let (skipped, suffix) = (Set(names: claims + done.map(\.name.text)), QueueNodes.earlierPauseSuffix)
        let names = try await client.childrenIfPresent(of: nodes.earlierPauses)
            .compactMap { QueueItemName(String($0.dropLast(suffix.count)), ordering: settings.ordering) }
            .filter { !skipped.contains($0.text) }
        let width = RecipeLimits.resumedAtOnce.value
        for start in stride(from: 0, to: names.count, by: width) {
            let round = names[start...].prefix(width)
            let found = try await client.dataOfMany(round.map(nodes.item) + round.map(nodes.earlierPause))
            await withDiscardingTaskGroup { group in
                for case (let name, (let node?, let record?)) in zip(round, zip(found, found.dropFirst(round.count)))
                where node.stat.version > 0 {
                    // After an error, the pause is converted when a consumer draws its item.
                    group.addTask { _ = try? await self.convert(QueueCandidate(name, node), record) }
                }
            }
        }
    }

    private func mayHaveRecords() async throws(ZooKeeperError) -> Bool {
        if let known = folder.withLock({ $0 }), known.change.event == nil { return known.exists }
        let (stat, change) = try await client.watchExists(nodes.earlierPauses)
        let earlier = folder.withLock { exchange(&$0, with: (stat != nil, change)) }
        if stat != nil, earlier?.exists != true {
            deleteRecords(below: nodes.earlierPauses, endingIn: QueueNodes.earlierPauseSuffix, notIn: nodes.items)
        }
        return stat != nil
    }

    /// Returns whether the item has left the line, or belongs to another client.
    private func convert(_ item: QueueCandidate, _ record: NodeData) async throws(ZooKeeperError) -> Bool {
        let deletion = WriteOperation.delete(nodes.earlierPause(item.name))
        // A record that is older than its item belongs to an earlier queue at this path.
        let length = record.stat.mzxid > item.created ? Int64(String(decoding: record.bytes, as: UTF8.self)) ?? 0 : 0
        let elapsed = max(0, client.runtime.wallTime.milliseconds &- record.stat.mtime)
        do throws(ZooKeeperError) {
            guard length > elapsed else {
                try await client.transaction([.check(nodes.item(item.name), version: item.version), deletion])
                return false
            }
            try await paused.pause(
                item, by: nodes.removal(of: item, acl: settings.acl) + [deletion], for: .milliseconds(length - elapsed),
                deliveries: Int(item.version), failure: nil)
            return true
        } catch {
            if nodes.isLost(item, to: error) { return true }
            guard error.code == .noNode || error.isRefusal else { throw error }
            if error.code != .noNode, length > elapsed { report(error, "the pause of the item \(item.name.text) ends") }
            return false
        }
    }
}
