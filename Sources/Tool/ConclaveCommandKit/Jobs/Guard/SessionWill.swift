import ConclaveClient
import ConclaveCore

/// The connection details and credentials with which a job's guard process closes the tool's session if the tool dies.
///
/// They include secrets, so they are sent only over the socket between tool and guard, and never appear in messages.
package struct SessionWill: Sendable {
    /// The maximum encoded size, which must fit into the socket's buffer before the guard starts reading. A larger will
    /// is not sent, and the session then ends by its timeout.
    package static let limitBytes = 4_096
    /// The guard's timeout for connecting to a server.
    private static let connectLimit = Duration.seconds(5)

    package let access: SessionAccess
    package let ticket: SessionTicket
    /// If the tool dies before this time, the guard leaves the session to expire instead of closing it. `--at-least`
    /// sets it.
    package let notBefore: Instant

    package init(access: SessionAccess, ticket: SessionTicket, notBefore: Instant) {
        self.access = access
        self.ticket = ticket
        self.notBefore = notBefore
    }

    /// Creates a will for the client's current session. No other job may run under that session at the same time.
    init(_ client: ZooKeeperClient, notBefore: Instant = .start) {
        self.init(access: client.access, ticket: client.ticket, notBefore: notBefore)
    }

    /// Decodes the payloads of `.will` messages. Returns `nil` if they are incomplete.
    package init?(words: [Int32]) {
        var writer = ByteWriter()
        for word in words { writer.writeInt32(word) }
        var reader = ByteReader(writer.bytes)
        do {
            notBefore = Instant(nanoseconds: try reader.readInt64())
            let session = SessionID(rawValue: try reader.readInt64())
            ticket = SessionTicket(session: session, password: try reader.readBuffer() ?? [])
            let servers = try reader.readString() ?? ""
            var options = ZooKeeperClient.Options(instruments: .silent)
            options.sessionTimeout = .milliseconds(try reader.readInt64())
            options.connectTimeout = Self.connectLimit
            for _ in 0..<(try reader.readCount(minimumElementBytes: 8)) {
                let scheme = try reader.readString() ?? ""
                options.credentials.append(Credential(scheme: scheme, secret: try reader.readBuffer() ?? []))
            }
            if try reader.readBool() {
                options.tls = try ZooKeeperClient.TLS(
                    trustFile: reader.readString(), certificateFile: reader.readString(), keyFile: reader.readString(),
                    password: reader.readString(), trustPassword: reader.readString(),
                    verifiesHostName: reader.readBool(), allowsTLS12: reader.readBool())
            }
            access = SessionAccess(servers: servers, options: options)
        } catch {
            return nil
        }
    }

    /// The messages that send this will to the guard. The list is empty if the will exceeds ``limitBytes``.
    package var orders: [JobMessage] {
        let bytes = bytes
        guard bytes.count <= Self.limitBytes else { return [] }
        var reader = ByteReader(bytes + [0, 0, 0])
        var orders: [JobMessage] = []
        // The read fails at the end of the bytes, which ends the loop.
        while let word = try? reader.readInt32() { orders.append(.will(word)) }
        return orders
    }

    private var bytes: [UInt8] {
        var writer = ByteWriter()
        writer.writeInt64(notBefore.nanoseconds)
        writer.writeInt64(ticket.session.rawValue)
        writer.writeBuffer(ticket.password)
        writer.writeString(access.servers)
        writer.writeInt64(access.options.sessionTimeout.wholeMilliseconds)
        writer.writeInt32(Int32(access.options.credentials.count))
        for credential in access.options.credentials {
            writer.writeString(credential.scheme)
            writer.writeBuffer(credential.secret)
        }
        writer.writeBool(access.options.tls != nil)
        guard let tls = access.options.tls else { return writer.bytes }
        for text in [tls.trustFile, tls.certificateFile, tls.keyFile, tls.password, tls.trustPassword] {
            writer.writeBuffer(text.map { Array($0.utf8) })
        }
        writer.writeBool(tls.verifiesHostName)
        writer.writeBool(tls.allowsTLS12)
        return writer.bytes
    }
}
