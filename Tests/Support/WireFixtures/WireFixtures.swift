import ConclaveCore
import ConclaveStorage
import ConclaveWire

// Encodings that only fake servers and tests need, and that the product therefore lacks.

extension ByteWriter {
    /// Writes a complete reply frame whose body is a stat or empty.
    package mutating func writeReplyFrame(xid: Int32, zxid: Zxid, error: ZooKeeperError.Code = .ok, stat: Stat? = nil) {
        let start = openReplyFrame(xid: xid, zxid: zxid, error: error)
        if let stat { writeStat(stat) }
        closeLength(at: start)
    }
}

extension OperationCode {
    /// Whether ``ClientRequest/decode(_:from:)`` knows the operation. Servers answer an unknown operation with
    /// `unimplemented`, not with a marshalling error.
    package var isClientRequest: Bool {
        switch self {
        case .create, .create2, .createContainer, .createTTL, .delete, .exists, .getData, .setData, .getACL, .setACL,
            .getChildren, .getChildren2, .sync, .ping, .check, .multi, .multiRead, .reconfig, .checkWatches,
            .removeWatches,
            .auth, .sasl, .setWatches, .setWatches2, .getEphemerals, .getAllChildrenNumber, .addWatch, .whoAmI,
            .closeSession:
            true
        default: false
        }
    }
}

extension SnapshotCodec {
    package static func readSessions(from reader: inout ByteReader) throws(DecodingError) -> [SnapshotSession] {
        let count = try reader.readCount(minimumElementBytes: 12)
        var sessions: [SnapshotSession] = []
        sessions.reserveCapacity(count)
        for _ in 0..<count { sessions.append(try readSession(from: &reader)) }
        return sessions
    }

    package static func readACLTable(from reader: inout ByteReader) throws(DecodingError) -> [SnapshotACL] {
        let count = try reader.readCount(minimumElementBytes: 12)
        var table: [SnapshotACL] = []
        table.reserveCapacity(count)
        for _ in 0..<count { table.append(try readACLEntry(from: &reader)) }
        return table
    }
}
