import ConclaveCore
import ConclaveWire

/// A session that has recently been active, with its timeout.
package struct SessionTouch: Equatable, Sendable {
    package var session: SessionID
    package var timeoutMilliseconds: Int32

    package init(_ session: SessionID, timeoutMilliseconds: Int32) {
        self.session = session
        self.timeoutMilliseconds = timeoutMilliseconds
    }
}

/// The payload of a learner's PING, which lists the sessions that have been active since its previous PING.
///
/// ```
/// { long session | int timeout } to the end
/// ```
package enum SessionTouches {
    /// The encoded size of one entry.
    package static let elementBytes = 12

    package static func encode(_ touches: [SessionTouch]) -> [UInt8] {
        var writer = ByteWriter(capacity: touches.count * elementBytes)
        for touch in touches {
            writer.writeWords(
                (touch.session.rawValue.upperWord, touch.session.rawValue.lowerWord, touch.timeoutMilliseconds.word))
        }
        return writer.bytes
    }

    /// Decodes the list, treating null data as empty. Throws if the last entry is truncated.
    package static func decode(_ data: [UInt8]?) throws(DecodingError) -> [SessionTouch] {
        var reader = ByteReader(data ?? [])
        var touches: [SessionTouch] = []
        touches.reserveCapacity(reader.remaining / elementBytes)
        while !reader.isAtEnd {
            let session = SessionID(rawValue: try reader.readInt64())
            touches.append(SessionTouch(session, timeoutMilliseconds: try reader.readInt32()))
        }
        return touches
    }
}
