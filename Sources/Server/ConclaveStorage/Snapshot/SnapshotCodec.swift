import ConclaveCore
import ConclaveWire

/// Encodes and decodes the sections of an uncompressed snapshot file.
///
/// ```
/// int magic "ZKSN" | int version 2 | long database id -1
/// int count | count × { long session, int timeout }
/// int count | count × { long key, vector<ACL> }
/// nodes, parents first: { ustring path, buffer data, long ACL key, 60 bytes stat }; the root has the path ""
/// ustring "/"
/// long Adler-32 of everything before | ustring "/"                       first seal
/// long zxid | int digest version | long digest                           if digests are enabled
/// long Adler-32 of everything before | ustring "/"                       second seal
/// long last processed zxid, third seal                                   releases from 3.9
/// ```
///
/// A *seal* is a checksum followed by a terminator. Each checksum covers the whole file up to that point, so the caller
/// computes it. ``writeSeal(_:into:)`` and ``readSeal(from:)`` handle only the encoding.
package enum SnapshotCodec {
    /// The magic number, which is "ZKSN" in ASCII.
    package static let magic: Int32 = 0x5A4B_534E
    package static let version: Int32 = 2
    package static let databaseID: Int64 = -1
    package static let headerBytes = 16
    /// The size of a seal, which is an 8-byte checksum and the terminator.
    package static let sealBytes = 13
    /// The encoded string "/", which ends the list of nodes and every seal. Every complete snapshot therefore ends with
    /// these five bytes.
    package static let terminator: [UInt8] = [0, 0, 0, 1, UInt8(ascii: "/")]
    /// The reserved key for the ACL that grants everything to everyone. That ACL is not stored in the snapshot's ACL
    /// table.
    package static let openACLKey: Int64 = -1

    package static func writeHeader(into writer: inout ByteWriter) {
        writer.writeInt32(magic)
        writer.writeInt32(version)
        writer.writeInt64(databaseID)
    }

    /// Reads the file header, and throws `.invalid` for a wrong magic number or version. The database id is ignored.
    package static func readHeader(from reader: inout ByteReader) throws(DecodingError) {
        let (magic, version) = (try reader.readInt32(), try reader.readInt32())
        _ = try reader.readInt64()
        guard magic == Self.magic else { throw .invalid("magic number \(LogFormat.hexadecimal(magic)) of a snapshot") }
        guard version == Self.version else { throw .invalid("version \(version) of a snapshot") }
    }

    package static func writeTerminator(into writer: inout ByteWriter) { writer.writeRaw(terminator) }

    /// Writes a 13-byte seal: the checksum of all preceding bytes, followed by the terminator.
    package static func writeSeal(_ checksum: UInt32, into writer: inout ByteWriter) {
        writer.writeInt64(Int64(checksum))
        writeTerminator(into: &writer)
    }

    /// Reads a seal and returns its checksum. Throws `.invalid` if the terminator is wrong.
    package static func readSeal(from reader: inout ByteReader) throws(DecodingError) -> Int64 {
        let checksum = try reader.readInt64()
        let mark = try reader.readPathRange()
        guard mark.count == 1, reader.bytes[mark.lowerBound] == UInt8(ascii: "/") else {
            throw .invalid("end of a seal")
        }
        return checksum
    }
}
