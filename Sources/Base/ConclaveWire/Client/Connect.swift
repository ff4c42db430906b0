import ConclaveCore

/// The client's first frame on a connection, which creates or resumes a session. It has no request header.
///
/// ```
/// int protocol version (0 or 1) | long last zxid seen | int timeout | long session | buffer password
/// | bool read-only (may be absent)
/// ```
package struct ConnectRequest: Equatable, Sendable {
    /// The highest zxid that the client has seen; a server that is behind it closes the connection.
    package var lastZxidSeen: Zxid
    /// The requested session timeout. The server decides the final value.
    package var timeoutMilliseconds: Int32
    /// The session to resume, or `.none` to create a new session.
    package var session: SessionID
    /// The 16-byte session password, which is all zeros for a new session. A null or empty password is also accepted.
    package var password: [UInt8]
    /// Whether the client accepts a read-only server. It is `nil` for old clients that omit this byte, and the response
    /// then omits it too.
    package var readOnly: Bool?
    /// Whether the client announces that no SASL login will follow, so that it takes a response to mean that its
    /// session was extended. This is sent as the protocol version 1, which Apache's server ignores.
    package var announcesNoLogin = false

    package init(
        lastZxidSeen: Zxid, timeoutMilliseconds: Int32, session: SessionID, password: [UInt8], readOnly: Bool?
    ) {
        self.lastZxidSeen = lastZxidSeen
        self.timeoutMilliseconds = timeoutMilliseconds
        self.session = session
        self.password = password
        self.readOnly = readOnly
    }

    package init(from reader: inout ByteReader) throws(DecodingError) {
        announcesNoLogin = try reader.readInt32() == 1
        lastZxidSeen = Zxid(rawValue: try reader.readInt64())
        timeoutMilliseconds = try reader.readInt32()
        session = SessionID(rawValue: try reader.readInt64())
        password = try reader.readBuffer() ?? []
        readOnly = reader.isAtEnd ? nil : try reader.readBool()
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeInt32(announcesNoLogin ? 1 : ConnectResponse.protocolVersion)
        writer.writeInt64(lastZxidSeen.rawValue)
        writer.writeInt32(timeoutMilliseconds)
        writer.writeInt64(session.rawValue)
        writer.writeBuffer(password)
        if let readOnly { writer.writeBool(readOnly) }
    }
}

/// The server's first frame on a connection, which answers a ``ConnectRequest``. It has no reply header.
///
/// ```
/// int protocol version (0) | int timeout | long session | buffer password | bool read-only (may be absent)
/// ```
package struct ConnectResponse: Equatable, Sendable {
    /// The protocol version that both sides normally send. Neither side rejects another version.
    package static let protocolVersion: Int32 = 0
    package static let passwordBytes = 16

    /// The negotiated session timeout. A value of 0 means that the session has expired.
    package var timeoutMilliseconds: Int32
    package var session: SessionID
    /// The 16-byte session password, which is all zeros if the session has expired.
    package var password: [UInt8]
    /// Whether the server is read-only because it has no quorum. It is `nil` if the byte is absent, which counts as
    /// `false`.
    package var readOnly: Bool?

    package init(timeoutMilliseconds: Int32, session: SessionID, password: [UInt8], readOnly: Bool?) {
        self.timeoutMilliseconds = timeoutMilliseconds
        self.session = session
        self.password = password
        self.readOnly = readOnly
    }

    /// Returns the response for a client whose session has expired or whose password is wrong.
    package static func sessionGone(readOnly: Bool?) -> ConnectResponse {
        let password = [UInt8](repeating: 0, count: passwordBytes)
        return ConnectResponse(timeoutMilliseconds: 0, session: .none, password: password, readOnly: readOnly)
    }

    package init(from reader: inout ByteReader) throws(DecodingError) {
        _ = try reader.readInt32()
        timeoutMilliseconds = try reader.readInt32()
        session = SessionID(rawValue: try reader.readInt64())
        password = try reader.readBuffer() ?? []
        readOnly = reader.isAtEnd ? nil : try reader.readBool()
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeInt32(Self.protocolVersion)
        writer.writeInt32(timeoutMilliseconds)
        writer.writeInt64(session.rawValue)
        writer.writeBuffer(password)
        if let readOnly { writer.writeBool(readOnly) }
    }
}

extension ByteWriter {
    /// Writes a connect request with its length prefix.
    package mutating func writeConnectFrame(_ request: ConnectRequest) {
        let start = openLength()
        request.encode(into: &self)
        closeLength(at: start)
    }

    /// Writes a connect response with its length prefix.
    package mutating func writeConnectFrame(_ response: ConnectResponse) {
        let start = openLength()
        response.encode(into: &self)
        closeLength(at: start)
    }
}
