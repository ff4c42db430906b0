import ConclaveCore

/// Transactions as they stand in logs and in the quorum's proposals.
///
/// ```
/// long session | int cxid | long zxid | long time | int type | record of the type | int digest version | long digest
/// ```
///
/// The digest is absent where none was recorded; logs of old releases lack other trailing parts, which the decoder
/// tolerates.
package enum TransactionCodec {
    /// Session, cxid, zxid, time and type.
    package static let headerBytes = 32
    /// Version and value.
    package static let digestBytes = 12

    /// Appends a transaction. A multi within a multi is a mistake of the caller and traps: nobody could read it back.
    package static func encode(_ transaction: Transaction, into writer: inout ByteWriter) {
        encode(transaction.header, type: transaction.change.operation, into: &writer)
        encode(transaction.change, into: &writer)
        if let digest = transaction.digest { encode(digest, into: &writer) }
    }

    /// Enough for most transactions, so that their bytes are not moved as they grow.
    static func usualBytes(_ change: Change) -> Int {
        switch change {
        // With a list of access for everybody.
        case .create(let create): 116 + create.path.utf8.count + (create.data?.count ?? 0)
        case .setData(let path, let data, _): 56 + path.utf8.count + (data?.count ?? 0)
        case .delete(let path), .check(let path, _): 52 + path.utf8.count
        case .multi(let parts): parts.reduce(48) { $0 + usualBytes($1) - 36 }
        default: 48
        }
    }

    /// 32 bytes.
    package static func encode(
        _ header: TransactionHeader, type: OperationCode, then bytes: Span<UInt8> = Span(),
        into writer: inout ByteWriter
    ) {
        writer.writeWords(
            (
                header.session.rawValue.upperWord, header.session.rawValue.lowerWord, header.cxid.word,
                header.zxid.rawValue.upperWord, header.zxid.rawValue.lowerWord,
                header.timeMilliseconds.upperWord, header.timeMilliseconds.lowerWord, type.rawValue.word
            ), then: bytes)
    }

    /// 12 bytes.
    package static func encode(_ digest: TreeDigest, into writer: inout ByteWriter) {
        writer.writeWords((digest.version.word, digest.value.upperWord, digest.value.lowerWord))
    }

    /// Appends the record of a change, without header and digest.
    package static func encode(_ change: Change, into writer: inout ByteWriter) {
        switch change {
        case .createSession(let timeoutMilliseconds): writer.writeInt32(timeoutMilliseconds)
        case .closeSession(let paths): if let paths { writer.writePaths(paths) }
        case .multi(let parts): encode(parts, into: &writer)
        default: change.withRecord { $0.encode(path: $1, $2, $3, into: &writer) }
        }
    }

    private static func encode(_ parts: [Change], into writer: inout ByteWriter) {
        writer.writeInt32(Int32(parts.count))
        for part in parts {
            precondition(
                part.operation.isPartOfMultiRecord, "a multi holds a change of type \(part.operation.rawValue)")
            writer.writeInt32(part.operation.rawValue)
            let start = writer.openLength()
            encode(part, into: &writer)
            writer.closeLength(at: start)
        }
    }
}

extension OperationCode {
    /// Whether the record of a multi may hold a change of this type.
    var isPartOfMultiRecord: Bool {
        switch self {
        case .create, .create2, .createContainer, .createTTL, .delete, .deleteContainer, .setData, .setACL, .check,
            .error:
            true
        default: false
        }
    }
}
