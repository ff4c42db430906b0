import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Makes a transaction fail if the queue's node has been deleted and recreated, because the names of its items then
/// repeat.
///
/// A transaction can check only that a node exists and has a certain version. So the first consumer *stamps* the queue:
/// one transaction raises the version of the queue's node above 0, and replaces the child of `_stamp` by one that is
/// named after the node's `czxid`. A recreated node has the wrong version until it is stamped, and afterwards the old
/// child is missing.
struct QueueStamp: Sendable {
    private let queue: Stat
    /// The operations to add to a transaction. There are none if this client may not stamp the queue.
    let checks: [WriteOperation]

    /// Reads the stamp, and writes it if it is missing. Returns `nil` if the queue's node does not exist.
    static func read(by part: some QueuePart) async throws(ZooKeeperError) -> QueueStamp? {
        let (client, nodes) = (part.client, part.nodes)
        var attempts = 0
        while true {
            let results: [ReadResult]
            do throws(ZooKeeperError) {
                results = try await client.read([.data(nodes.items), .children(nodes.stamp)])
            } catch {
                guard error.isRefusal else { throw error }
                return try await client.exists(nodes.items).map { QueueStamp(queue: $0, checks: []) }
            }
            if case .failed(let error) = results[0], error.code != .noNode { throw error }
            guard case .data(let node) = results[0] else { return nil }
            let (version, own) = (node.stat.version, String(node.stat.czxid.rawValue, radix: 16))
            let path = NodePath.text(of: own, below: nodes.stamp)
            var names: [String] = []
            if case .children(let listed) = results[1] { names = listed }
            func stamp(_ queue: Stat) -> QueueStamp {
                QueueStamp(
                    queue: queue, checks: [.check(nodes.items, version: queue.version), .check(path, version: nil)])
            }
            if version > 0, names == [own] { return stamp(node.stat) }
            attempts += 1
            // A check of the version -1 would match any version.
            guard version >= 0, attempts <= RecipeLimits.attempts.value else {
                return QueueStamp(queue: node.stat, checks: [])
            }
            do throws(ZooKeeperError) {
                let acl = try await part.sharedACL()
                if case .failed(let error) = results[1] {
                    guard error.code == .noNode else { throw error }
                    try await Parents.make(nodes.stamp, with: client, mode: .container, acl: acl)
                }
                let first: WriteOperation =
                    version == 0 ? .setData(nodes.items, node.data, version: 0) : .check(nodes.items, version: version)
                let removals = names.map { WriteOperation.delete(NodePath.text(of: $0, below: nodes.stamp)) }
                let done = try await client.transaction(
                    [first] + removals + [.create(path, [], acl: acl)])
                // Unless the reply shows that the node is still the same, the stamp is read again.
                if case .dataSet(let queue)? = done.first, queue.czxid == node.stat.czxid { return stamp(queue) }
            } catch let error where [.badVersion, .noNode, .nodeExists].contains(error.code) {
                // Another client has stamped or removed the queue.
            } catch let error where error.isRefusal {
                return QueueStamp(queue: node.stat, checks: [])
            }
        }
    }

    /// Returns whether the item was created below the stamped node or a later one, for which the checks fail.
    func covers(_ candidate: QueueCandidate) -> Bool { candidate.created >= queue.czxid }

    /// Returns whether the stamped node has issued this name to an item that existed at `zxid`.
    func hasIssued(_ name: QueueItemName, before zxid: Zxid) -> Bool {
        // A copy of the queue, such as a mirror, may not have reached the item's number yet.
        queue.czxid < zxid
            && (name.sequence < SequentialName.nextNumber(below: queue) || !QueueAdmission.hasSequenceNumbers(queue))
    }
}

extension QueueStamp {
    /// Reads the stamp, and creates the queue's node if it is missing.
    init(creating part: some QueuePart) async throws(ZooKeeperError) {
        let attempt = part.makeAttempt()
        while true {
            if let stamp = try await Self.read(by: part) {
                self = stamp
                return
            }
            try await attempt.makeParents(part.nodes.items, .persistent)
        }
    }
}
