import ConclaveCore
import ConclaveWire

/// One message of the SASL exchange between two servers.
///
/// ```
/// long magic | int status | buffer token
/// ```
///
/// Source: QuorumProtocol.md, section 10.
package struct LoginPacket: Equatable, Sendable {
    package enum Status: Int32, Sendable {
        case inProgress = 0
        case done = 1
        case failed = -1
    }

    package static let magic: [UInt8] = [0x5F, 0x24, 0x35, 0x01, 0x35, 0x01, 0xED, 0xCC]

    package let status: Status
    package let token: [UInt8]

    package init(_ status: Status, _ token: [UInt8] = []) {
        self.status = status
        self.token = token
    }

    package var bytes: [UInt8] {
        var writer = ByteWriter()
        writer.writeRaw(Self.magic)
        writer.writeInt32(status.rawValue)
        writer.writeBuffer(token)
        return writer.bytes
    }

    /// Removes and returns the packet at the start of `bytes`. Returns `nil` if more bytes are needed.
    package static func take(from bytes: inout [UInt8]) throws(DecodingError) -> LoginPacket? {
        guard bytes.count >= 16 else { return nil }
        var reader = ByteReader(bytes)
        try reader.skip(magic.count)
        guard bytes.starts(with: magic), let status = Status(rawValue: try reader.readInt32()) else {
            throw .invalid("SASL packet")
        }
        let length = try reader.readInt32()
        guard length >= -1, length <= FrameLimit.loginTokenBytes else { throw .badLength(length) }
        let end = reader.offset + max(0, Int(length))
        guard bytes.count >= end else { return nil }
        defer { bytes.removeFirst(end) }
        return LoginPacket(status, Array(bytes[reader.offset..<end]))
    }
}
