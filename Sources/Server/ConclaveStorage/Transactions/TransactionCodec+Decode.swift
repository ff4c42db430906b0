import ConclaveCore
import ConclaveWire

extension TransactionCodec {
    /// Decodes a transaction that extends to the end of the reader.
    ///
    /// Three trailing parts are optional: the digest, the body of a closeSession, and the parent's child counter in a
    /// create (type 1). Bytes after the digest are ignored.
    ///
    /// - Throws: `.invalid` for an unknown transaction type.
    package static func decode(_ reader: inout ByteReader) throws(DecodingError) -> Transaction {
        let (header, type) = try decodeHeader(&reader)
        let change = try decodeChange(type, from: &reader)
        let digest = reader.isAtEnd ? nil : try decodeDigest(from: &reader)
        return Transaction(header: header, change: change, digest: digest)
    }

    static func decodeHeader(_ reader: inout ByteReader) throws(DecodingError) -> (TransactionHeader, OperationCode) {
        let header = TransactionHeader(
            session: SessionID(rawValue: try reader.readInt64()), cxid: try reader.readInt32(),
            zxid: Zxid(rawValue: try reader.readInt64()), timeMilliseconds: try reader.readInt64())
        return (header, OperationCode(rawValue: try reader.readInt32()))
    }

    /// Returns the zxid of the transaction at the reader's position, without decoding the rest.
    package static func peekZxid(_ reader: ByteReader) throws(DecodingError) -> Zxid {
        var reader = reader
        try reader.skip(12)
        return Zxid(rawValue: try reader.readInt64())
    }

    /// Reads the record of a change that is not part of a multi.
    package static func decodeChange(
        _ type: OperationCode, from reader: inout ByteReader
    ) throws(DecodingError) -> Change {
        switch type {
        case .closeSession: return .closeSession(paths: try decodeClosedPaths(from: &reader))
        case .createSession: return .createSession(timeoutMilliseconds: try reader.readInt32())
        case .multi:
            var parts: [Change] = []
            let bytes = reader.bytes
            try ChangeRecord.forEach(in: .multi, &reader) { parts.append(Change($0, $1, in: bytes)) }
            return .multi(parts)
        default:
            var acl: [ACL]?
            return Change(try ChangeRecord(type, isPart: false, acl: &acl, from: &reader), acl, in: reader.bytes)
        }
    }

    /// Decodes a 12-byte digest, which consists of a version and a value.
    static func decodeDigest(from reader: inout ByteReader) throws(DecodingError) -> TreeDigest {
        TreeDigest(version: try reader.readInt32(), value: try reader.readInt64())
    }

    /// Decodes the ephemeral paths of a closeSession, or returns `nil` if the list is absent.
    ///
    /// A server that is configured to omit the list still writes the 12-byte digest, which starts with the version 2.
    /// This is unambiguous, because a 12-byte list with a count of 2 would hold two empty paths, which no server
    /// writes.
    private static func decodeClosedPaths(from reader: inout ByteReader) throws(DecodingError) -> [NodePath]? {
        guard !reader.isAtEnd else { return nil }
        if reader.remaining == digestBytes {
            var ahead = reader
            if try ahead.readInt32() == TreeDigest.currentVersion { return nil }
        }
        return try reader.readPaths()
    }
}
