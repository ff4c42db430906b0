import ConclaveClient
import ConclaveCore

/// An item that this client has read but not yet taken or claimed. Another client may get it first.
package struct QueueCandidate: Hashable, Sendable {
    package let name: QueueItemName
    package let data: [UInt8]
    /// The node's version. Every claim writes the node, so the version equals the number of deliveries.
    package let version: Int32
    /// The zxid that created the node, which distinguishes this item from a later one with the same name.
    package let created: Zxid
    /// When the node was created, in milliseconds since 1970.
    let since: Int64

    package init(name: QueueItemName, data: [UInt8], version: Int32, created: Zxid = .zero, since: Int64 = 0) {
        self.name = name
        self.data = data
        self.version = version
        self.created = created
        self.since = since
    }

    init(_ name: QueueItemName, _ node: NodeData) {
        self.init(
            name: name, data: node.bytes, version: node.stat.version, created: node.stat.czxid, since: node.stat.ctime)
    }

    /// The item as its consumer has it. A claim rewrites the item's data, which raises the version.
    var afterClaim: QueueCandidate {
        QueueCandidate(name: name, data: data, version: version &+ 1, created: created, since: since)
    }
}

/// Builds the operations that take, claim and restore items. Takes and claims are conditional on the version that was
/// read, so they fail if another client got the item first.
extension QueueNodes {
    /// Returns the operations that remove an item from the queue.
    ///
    /// An item that was delivered before may be claimed now. For such an item the operations also create and delete the
    /// claim node, which fails the transaction while a consumer holds a claim.
    func removal(of candidate: QueueCandidate, acl: [ACL]) -> [WriteOperation] {
        let deletion = WriteOperation.delete(item(candidate.name), version: candidate.version)
        guard candidate.version != 0 else { return [deletion] }
        let claim = claim(candidate.name)
        return [.create(claim, [], mode: .ephemeral, acl: acl), .delete(claim, version: nil), deletion]
    }

    /// Returns the item's path without its sequence number, for creating an item with the same priority or due time.
    func prefix(of name: QueueItemName) -> String { String(item(name).dropLast(10)) }

    /// Returns the operation that restores a taken item: at the end of the queue, or under its old name if the sequence
    /// numbers are exhausted.
    func restoration(of candidate: QueueCandidate, hasSequenceNumbers: Bool, acl: [ACL]) -> WriteOperation {
        hasSequenceNumbers
            ? .create(prefix(of: candidate.name), candidate.data, mode: .persistentSequential, acl: acl)
            : .create(item(candidate.name), candidate.data, acl: acl)
    }

    /// Returns the operations that claim an item. They also rewrite the item's data, so that its version counts
    /// deliveries.
    func claiming(of candidate: QueueCandidate, _ claim: [UInt8], acl: [ACL]) -> [WriteOperation] {
        [
            .create(self.claim(candidate.name), claim, mode: .ephemeral, acl: acl),
            .setData(item(candidate.name), candidate.data, version: candidate.version),
        ]
    }

    /// Returns the operations that release a claim without counting its delivery. A version cannot be lowered, so the
    /// item is recreated under the same name.
    ///
    /// - Parameters:
    ///   - candidate: the item, with the version that it has after the claim.
    ///   - acl: the item's current ACL.
    /// - Returns: `nil` if the server masked part of the ACL, or if the item has had too many deliveries.
    func uncounting(_ candidate: QueueCandidate, acl: [ACL]) -> [WriteOperation]? {
        let earlier = Int(candidate.version) - 1
        guard !acl.isMasked, (0...RecipeLimits.earlierDeliveries.value).contains(earlier) else { return nil }
        return finishing(candidate) + recreation(of: candidate.name, candidate.data, version: earlier, acl: acl)
    }

    /// Returns the operations with which a consumer deletes its claim and its item.
    func finishing(_ claimed: QueueCandidate) -> [WriteOperation] {
        [.delete(claim(claimed.name)), .delete(item(claimed.name), version: claimed.version)]
    }

    /// Returns the operations that create an item under a name that it has had, and write it once for each delivery.
    func recreation(of name: QueueItemName, _ data: [UInt8], version: Int, acl: [ACL]) -> [WriteOperation] {
        // Only the last write carries the data, so that it is sent once.
        let writes = (0...version).map { $0 == version ? data : [] }
        return [.create(item(name), writes[0], acl: acl)] + writes.dropFirst().map { .setData(item(name), $0) }
    }

    /// Returns whether a transaction failed because another client has claimed or removed this item.
    func isLost(_ candidate: QueueCandidate, to error: ZooKeeperError) -> Bool {
        switch error.code {
        case .noNode, .badVersion: error.path == item(candidate.name)
        case .nodeExists: error.path == claim(candidate.name)
        default: false
        }
    }
}

extension [ACL] {
    /// Whether the server has masked password digests, as it does for clients that may not change the ACL.
    var isMasked: Bool { contains { $0.identity.scheme == "digest" && $0.identity.id.hasSuffix(":x") } }
}
