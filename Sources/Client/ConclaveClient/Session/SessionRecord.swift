import ConclaveCore

/// The content of a ``SessionFile``. Numbers are big-endian.
///
/// ```
/// "conclave-session" 16 | version 4 | origin 32 | session id 8 | length 4 | password | CRC-32 of all before it 4
/// ```
package struct SessionRecord: Equatable, Sendable {
    /// An upper bound for the size of a record. It is generous, because passwords have only 16 bytes.
    package static let limitBytes = 1_024
    private static let magic = Array("conclave-session".utf8)
    private static let version: Int32 = 1
    private static let originBytes = 32

    /// A hash of the boot, file and servers for which the record was written; see
    /// ``origin(boot:device:inode:servers:)``.
    package let origin: [UInt8]
    package let ticket: SessionTicket

    package init(origin: [UInt8], ticket: SessionTicket) {
        self.origin = origin
        self.ticket = ticket
    }

    /// Decodes a record. Returns `nil` if the bytes are truncated, corrupt or of another format version.
    package init?(_ bytes: [UInt8]) {
        let body = Array(bytes.dropLast(4))
        guard body.starts(with: Self.magic), Self.sealed(body) == bytes else { return nil }
        var reader = ByteReader(body)
        do {
            try reader.skip(Self.magic.count)
            guard try reader.readInt32() == Self.version else { return nil }
            try reader.skip(Self.originBytes)
            origin = Array(body.dropFirst(Self.magic.count + 4).prefix(Self.originBytes))
            let session = SessionID(rawValue: try reader.readInt64())
            ticket = SessionTicket(session: session, password: try reader.readBuffer() ?? [])
        } catch {
            return nil
        }
    }

    package var bytes: [UInt8] {
        var writer = ByteWriter()
        writer.writeRaw(Self.magic)
        writer.writeInt32(Self.version)
        writer.writeRaw(origin)
        writer.writeInt64(ticket.session.rawValue)
        writer.writeBuffer(ticket.password)
        return Self.sealed(writer.bytes)
    }

    /// Returns a SHA-256 hash of the boot id, the file's identity and the servers. An unlocked file proves that the
    /// record's writer is dead only if this hash is unchanged.
    ///
    /// - Parameter servers: a connect string. It is included because another ensemble may have a session with the same
    ///   id, and passwords are derived from ids. The chroot and the order of the servers are ignored.
    package static func origin(boot: [UInt8], device: UInt64, inode: UInt64, servers: String) -> [UInt8] {
        var writer = ByteWriter()
        writer.writeBuffer(boot)
        writer.writeInt64(Int64(bitPattern: device))
        writer.writeInt64(Int64(bitPattern: inode))
        for host in servers.prefix(while: { $0 != "/" }).split(separator: ",").sorted() {
            writer.writeString(String(host))
        }
        return SHA2.hash256(writer.bytes)
    }

    /// Returns whether the bytes are safe to overwrite, because they are a record of any version or the truncated or
    /// zeroed remains of one.
    package static func mayReplace(_ bytes: [UInt8]) -> Bool {
        zip(bytes, magic).allSatisfy(==) || bytes.allSatisfy { $0 == 0 }
    }

    private static func sealed(_ body: [UInt8]) -> [UInt8] {
        var (checksum, writer) = (CRC32(), ByteWriter())
        checksum.update(body.span)
        writer.writeRaw(body)
        writer.writeInt32(Int32(bitPattern: checksum.value))
        return writer.bytes
    }
}
