import ConclaveCore
import ConclaveWire

/// The layout of transaction logs.
///
/// ```
/// int magic "ZKLG" | int version 2 | long database id 0 | entries … | zero padding
/// entry: long Adler-32 of the bytes | int length | bytes | 'B'
/// ```
///
/// A log ends at an entry whose checksum and length are both zero, or at the end of the file.
package enum LogFormat {
    /// The magic number, which is "ZKLG" in ASCII.
    package static let magic: Int32 = 0x5A4B_4C47
    package static let version: Int32 = 2
    package static let databaseID: Int64 = 0
    package static let headerBytes = 16
    /// The size of the checksum and the length that precede each transaction.
    package static let entryHeaderBytes = 12
    /// The marker byte that ends every entry.
    package static let endOfEntry = UInt8(ascii: "B")

    package static func writeHeader(into writer: inout ByteWriter) {
        writer.writeInt32(magic)
        writer.writeInt32(version)
        writer.writeInt64(databaseID)
    }

    /// Reads the file header, and throws `.invalid` for a wrong magic number or version. The database id is ignored.
    package static func readHeader(from reader: inout ByteReader) throws(DecodingError) {
        let (magic, version) = (try reader.readInt32(), try reader.readInt32())
        _ = try reader.readInt64()
        guard magic == Self.magic else { throw .invalid("magic number \(hexadecimal(magic)) of a log") }
        guard version == Self.version else { throw .invalid("version \(version) of a log") }
    }

    /// Encodes a transaction as one log entry. Computing the checksum costs one extra pass over the bytes.
    package static func writeEntry(_ transaction: Transaction, into writer: inout ByteWriter) {
        writer.writeInt64(0)
        let start = writer.openLength()
        TransactionCodec.encode(transaction, into: &writer)
        writer.closeLength(at: start)
        let checksum = Adler32.checksum(writer.bytes.span.extracting(start..<writer.count))
        for index in 0..<4 {
            writer.bytes[start - 8 + index] = UInt8(truncatingIfNeeded: checksum >> UInt32(24 - 8 * index))
        }
        writer.writeByte(endOfEntry)
    }

    /// Appends a log entry for a transaction that is already encoded.
    package static func writeEntry(_ encoded: Span<UInt8>, into writer: inout ByteWriter) {
        writer.writeWords((UInt32(0), Adler32.checksum(encoded).bigEndian, Int32(encoded.count).word), then: encoded)
        writer.writeByte(endOfEntry)
    }

    static func hexadecimal(_ value: Int32) -> String { "0x" + String(UInt32(bitPattern: value), radix: 16) }
}
