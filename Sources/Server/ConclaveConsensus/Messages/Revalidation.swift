import ConclaveCore

/// What a leader promises about its replies to REVALIDATE. Each level includes the lower ones.
package enum RevalidationLevel: UInt8, Comparable, Sendable {
    /// The leader answers as Apache's does, and treats every request like a reconnect.
    case plain
    /// The leader reports a session as alive only after a quorum has confirmed its leadership since the request
    /// arrived, and it knows ``RevalidationRequest/Purpose/ping``.
    case confirmed
    /// The leader also knows ``RevalidationRequest/Purpose/beforeLogin``.
    case beforeLogin

    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

/// The payload of a learner's REVALIDATE packet, which asks the leader to restart a session's timeout.
///
/// ```
/// long session | int timeout | byte purpose, unless that is 0
/// ```
///
/// The final byte is a Conclave extension. An Apache leader ignores it, and so treats a ping like a reconnect.
package struct RevalidationRequest: Equatable, Sendable {
    /// Why the learner asks.
    package enum Purpose: UInt8, Sendable {
        /// A client has reconnected, and its session moves to the learner.
        case reconnect
        /// A client has sent a ping. Its session is either on the learner already or has since moved elsewhere.
        case ping
        /// A client has asked for a session and has yet to log in. The session stays where it is.
        case beforeLogin
    }

    package var session: SessionID
    package var timeoutMilliseconds: Int32
    package var purpose: Purpose

    package init(session: SessionID, timeoutMilliseconds: Int32, purpose: Purpose = .reconnect) {
        self.session = session
        self.timeoutMilliseconds = timeoutMilliseconds
        self.purpose = purpose
    }

    package init(_ data: [UInt8]?) throws(DecodingError) {
        var reader = ByteReader(data ?? [])
        session = SessionID(rawValue: try reader.readInt64())
        timeoutMilliseconds = try reader.readInt32()
        let byte = reader.isAtEnd ? 0 : try reader.readByte()
        guard let purpose = Purpose(rawValue: byte) else { throw .invalid("revalidation purpose \(byte)") }
        self.purpose = purpose
    }

    /// The encoded payload: 12 bytes for a reconnect, and otherwise 13.
    package var data: [UInt8] {
        var writer = ByteWriter(capacity: 13)
        writer.writeInt64(session.rawValue)
        writer.writeInt32(timeoutMilliseconds)
        if purpose != .reconnect { writer.writeByte(purpose.rawValue) }
        return writer.bytes
    }
}

/// The data of a leader's REVALIDATE: whether the session is alive, and its timeout has restarted.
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
