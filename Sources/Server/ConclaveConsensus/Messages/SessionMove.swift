import ConclaveCore

/// How many reconnects of sessions a server has heard of, counted by the leader of one epoch.
///
/// Counts are ordered by epoch first. Servers hold them only in memory; see "Connections through an election" in
/// `docs/internals/EnsembleInternals.md`.
package struct MoveCount: Comparable, Sendable {
    package var epoch: Int64
    package var count: Int64

    /// The count of a server that may have missed or forgotten any move. It is greater than every real count.
    package static let unknown = MoveCount(epoch: .max, count: .max)

    package init(epoch: Int64, count: Int64) { (self.epoch, self.count) = (epoch, count) }

    package static func < (left: Self, right: Self) -> Bool { (left.epoch, left.count) < (right.epoch, right.count) }
}

/// The payload of MOVED, a Conclave extension with which a leader tells its learners that a client has reconnected.
///
/// ```
/// long count | long session | boolean hasMissedNone
/// ```
///
/// A leader sends it only to a learner whose ``AckEpoch`` has a ``MoveCount``. The first one directly precedes UPTODATE.
package struct SessionMove: Equatable, Sendable {
    /// The number of moves in the leader's epoch so far.
    package var count: Int64
    /// The session whose connections the learner must close. It is `.none` in the first packet, and for the learner to
    /// which the session has moved.
    package var session: SessionID
    /// In the first packet, whether the learner has heard of every move that an earlier leader can have confirmed.
    package var hasMissedNone: Bool

    package init(count: Int64, session: SessionID = .none, hasMissedNone: Bool = false) {
        (self.count, self.session, self.hasMissedNone) = (count, session, hasMissedNone)
    }

    package init(_ data: [UInt8]?) throws(DecodingError) {
        var reader = ByteReader(data ?? [])
        count = try reader.readInt64()
        session = SessionID(rawValue: try reader.readInt64())
        hasMissedNone = try reader.readBool()
    }

    /// The encoded payload of 17 bytes.
    package var data: [UInt8] {
        var writer = ByteWriter(capacity: 17)
        writer.writeInt64(count)
        writer.writeInt64(session.rawValue)
        writer.writeBool(hasMissedNone)
        return writer.bytes
    }
}
