import ConclaveCore

extension TransactionCodec {
    /// Reads a transaction that ends where the reader ends.
    ///
    /// Missing at the end without being an error: the digest, the record of a closeSession, the parent's counter of a
    /// create (type 1). Bytes behind the digest are left alone.
    ///
    /// - Throws: `.invalid` for a type that transactions do not have.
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

    /// The zxid of a transaction that starts where the reader stands, without reading the rest.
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

    /// 12 bytes.
    static func decodeDigest(from reader: inout ByteReader) throws(DecodingError) -> TreeDigest {
        TreeDigest(version: try reader.readInt32(), value: try reader.readInt64())
    }

    /// The paths of a closeSession; `nil` if the record is absent.
    ///
    /// Servers that were told not to write the record still write the digest. Its 12 bytes begin with the version, 2,
    /// and a vector of two paths in 12 bytes would hold two empty ones, which nobody writes.
    private static func decodeClosedPaths(from reader: inout ByteReader) throws(DecodingError) -> [NodePath]? {
        guard !reader.isAtEnd else { return nil }
        if reader.remaining == digestBytes {
            var ahead = reader
            if try ahead.readInt32() == TreeDigest.currentVersion { return nil }
        }
        return try reader.readPaths()
    }
}
