import ConclaveCore
import ConclaveWire

/// Encodes and decodes transactions in the format that logs and proposals share.
///
/// ```
/// long session | int cxid | long zxid | long time | int type | record of the type | int digest version | long digest
/// ```
///
/// The digest is absent where none was recorded; logs of old Apache servers lack other trailing parts, which the decoder
/// tolerates.
package enum TransactionCodec {
    /// The size of the header: session, cxid, zxid, time and type.
    package static let headerBytes = 32
    /// The size of the digest's version and value.
    package static let digestBytes = 12

    /// Appends a transaction. Nesting a multi inside a multi is a programming error and traps, because the result could
    /// not be decoded.
    package static func encode(_ transaction: Transaction, into writer: inout ByteWriter) {
        encode(transaction.header, type: transaction.change.operation, into: &writer)
        encode(transaction.change, into: &writer)
        if let digest = transaction.digest { encode(digest, into: &writer) }
    }

    /// Estimates the encoded size of a transaction, so that its buffer rarely has to be reallocated.
    package static func usualBytes(_ change: Change) -> Int {
        switch change {
        // The estimate for a create assumes the open ACL, `world:anyone`.
        case .create(let create): 116 + create.path.utf8.count + (create.data?.count ?? 0)
        case .setData(let path, let data, _): 56 + path.utf8.count + (data?.count ?? 0)
        case .delete(let path), .check(let path, _): 52 + path.utf8.count
        case .multi(let parts): parts.reduce(48) { $0 + usualBytes($1) - 36 }
        default: 48
        }
    }

    /// Appends the 32-byte transaction header, followed by `bytes`.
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

    /// Appends a 12-byte digest, which consists of a version and a value.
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
