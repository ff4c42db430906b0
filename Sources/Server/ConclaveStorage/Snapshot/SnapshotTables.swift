import ConclaveCore
import ConclaveWire

/// A 12-byte entry in a snapshot's session table.
package struct SnapshotSession: Equatable, Sendable {
    package var id: SessionID
    package var timeoutMilliseconds: Int32

    package init(id: SessionID, timeoutMilliseconds: Int32) {
        self.id = id
        self.timeoutMilliseconds = timeoutMilliseconds
    }
}

/// An entry in a snapshot's ACL table: an access control list, and the key by which nodes refer to it.
package struct SnapshotACL: Equatable, Sendable {
    /// The entry's key, counting from 1. ``SnapshotCodec/openACLKey`` never appears in the table.
    package var key: Int64
    package var acl: [ACL]

    package init(key: Int64, acl: [ACL]) {
        self.key = key
        self.acl = acl
    }
}

extension SnapshotCodec {
    package static func writeSessions(_ sessions: [SnapshotSession], into writer: inout ByteWriter) {
        writer.writeInt32(Int32(sessions.count))
        for session in sessions { writeSession(session, into: &writer) }
    }

    package static func writeSession(_ session: SnapshotSession, into writer: inout ByteWriter) {
        writer.writeInt64(session.id.rawValue)
        writer.writeInt32(session.timeoutMilliseconds)
    }

    package static func readSession(from reader: inout ByteReader) throws(DecodingError) -> SnapshotSession {
        SnapshotSession(id: SessionID(rawValue: try reader.readInt64()), timeoutMilliseconds: try reader.readInt32())
    }

    package static func writeACLTable(_ table: [SnapshotACL], into writer: inout ByteWriter) {
        writer.writeInt32(Int32(table.count))
        for entry in table { writeACLEntry(entry, into: &writer) }
    }

    package static func writeACLEntry(_ entry: SnapshotACL, into writer: inout ByteWriter) {
        writer.writeInt64(entry.key)
        writer.writeACL(entry.acl)
    }

    package static func readACLEntry(from reader: inout ByteReader) throws(DecodingError) -> SnapshotACL {
        SnapshotACL(key: try reader.readInt64(), acl: try reader.readACL(.repaired))
    }
}
