import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// A proposed transaction that releases a lock, and that a server may announce as an ``EarlyRelease``.
package struct ProposedRelease: Equatable, Sendable {
    /// The zxid of the releasing transaction.
    package let zxid: Zxid
    /// A server may announce the release once it has applied this transaction.
    package let barrier: Zxid
    package let receipt: NodePath
    /// The path of the holder's node.
    package let node: NodePath
    /// The receipt's ACL, in which a waiter needs the READ permission.
    package let acl: [ACL]

    /// Returns `nil` unless the transaction is a release to which the leader has given a barrier.
    package init?(_ proposal: Proposal) {
        guard proposal.operation == .multi else { return nil }
        var reader = proposal.records
        // A part consists of its type, its length and its record. Most multis fail this test without any allocation.
        guard (try? reader.readInt32()) == 3, let type = try? reader.readInt32(), (try? reader.readInt32()) != nil,
            let barrier = EarlyRelease.readBarrier(of: OperationCode(rawValue: type), from: &reader),
            barrier != EarlyRelease.noBarrier
        else { return nil }
        var (paths, acl) = ([NodePath](), [ACL]())
        proposal.forEachRecord { record, recordACL in
            guard paths.isEmpty || record.operation == .delete else { return }
            if let recordACL { acl = recordACL }
            paths.append(NodePath(utf8: Array(proposal.buffer[record.path])))
        }
        guard paths.count == 3, paths[0] == paths[1] else { return nil }
        (zxid, self.barrier, receipt, node, self.acl) = (proposal.zxid, barrier, paths[0], paths[2], acl)
    }
}
