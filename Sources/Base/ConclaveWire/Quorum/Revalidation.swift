import ConclaveCore

/// The payload of a learner's REVALIDATE packet, which asks the leader whether a session is alive. The learner sends it
/// when a client reconnects or pings.
///
/// ```
/// long session | int timeout | byte 1, only for a ping
/// ```
///
/// The final byte is a Conclave extension. An Apache leader ignores it, and so treats a ping like a reconnect.
package struct RevalidationRequest: Equatable, Sendable {
    package var session: SessionID
    package var timeoutMilliseconds: Int32
    /// Whether a client's ping caused this request, as opposed to a reconnect. If so, the session is either already on
    /// this learner or has since moved to another server.
    package var isPing: Bool

    package init(session: SessionID, timeoutMilliseconds: Int32, isPing: Bool = false) {
        self.session = session
        self.timeoutMilliseconds = timeoutMilliseconds
        self.isPing = isPing
    }

    package init(_ data: [UInt8]?) throws(DecodingError) {
        var reader = ByteReader(data ?? [])
        session = SessionID(rawValue: try reader.readInt64())
        timeoutMilliseconds = try reader.readInt32()
        isPing = reader.remaining > 0 ? try reader.readBool() : false
    }

    /// The encoded payload: 12 bytes, or 13 bytes for a ping.
    package var data: [UInt8] {
        var writer = ByteWriter(capacity: 13)
        writer.writeInt64(session.rawValue)
        writer.writeInt32(timeoutMilliseconds)
        if isPing { writer.writeBool(true) }
        return writer.bytes
    }
}

/// The data of a leader's REVALIDATE: whether the session is alive and now belongs to the learner.
///
/// ```
/// long session | boolean valid
/// ```
package struct RevalidationAnswer: Equatable, Sendable {
    package var session: SessionID
    package var isValid: Bool

    package init(session: SessionID, isValid: Bool) {
        self.session = session
        self.isValid = isValid
    }

    package init(_ data: [UInt8]?) throws(DecodingError) {
        var reader = ByteReader(data ?? [])
        session = SessionID(rawValue: try reader.readInt64())
        isValid = try reader.readBool()
    }

    /// The encoded payload of 9 bytes.
    package var data: [UInt8] {
        var writer = ByteWriter(capacity: 9)
        writer.writeInt64(session.rawValue)
        writer.writeBool(isValid)
        return writer.bytes
    }
}
