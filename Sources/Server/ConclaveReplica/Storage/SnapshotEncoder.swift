import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// Encodes the parts of a snapshot: its tables of sessions and ACLs, its nodes, and its end marker.
package enum SnapshotEncoder {
    /// Encodes the session and ACL tables. The storage layer writes the file header.
    package static func tables(_ plan: SnapshotPlan) -> [UInt8] {
        var writer = ByteWriter()
        SnapshotCodec.writeSessions(
            plan.sessions.map { SnapshotSession(id: $0.id, timeoutMilliseconds: $0.timeoutMilliseconds) }, into: &writer
        )
        SnapshotCodec.writeACLTable(plan.acls.map { SnapshotACL(key: $0.key, acl: $0.acl) }, into: &writer)
        return writer.bytes
    }

    /// The end marker that follows the nodes when a snapshot is streamed to a learner.
    package static let streamEnd: [UInt8] = {
        var writer = ByteWriter()
        writer.writeBuffer([UInt8(ascii: "/")])
        writer.writeBuffer(SnapshotStreamDecoder.signature)
        return writer.bytes
    }()

    static func write(_ node: ConclaveTree.SnapshotNode, into writer: inout ByteWriter) {
        writer.writeBuffer(node.path[...])
        if let data = node.data { writer.writeBuffer(data) } else { writer.writeInt32(-1) }
        writer.writeInt64(node.aclKey)
        writer.writeStoredStat(node.stat)
    }
}
