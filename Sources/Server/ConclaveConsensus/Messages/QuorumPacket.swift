import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// A packet exchanged on the quorum port between the leader and a learner (a follower or observer).
///
/// ```
/// int kind | long zxid | buffer data | vector<{ustring scheme, ustring id}> identities
/// ```
///
/// Packets have no length prefix. The data and the identities may each be null, which is encoded as -1.
package struct QuorumPacket: Equatable, Sendable {
    /// The type of a packet. The raw value is its number on the wire.
    package enum Kind: Int32, Sendable, CaseIterable {
        /// Learner to leader: a client's write or sync; see ``ForwardedRequest``.
        case request = 1
        /// Leader to follower: a transaction to log. The payload is the body of a ``Proposal``.
        case proposal = 2
        /// Learner to leader: the transaction with this zxid is durable on the learner's disk.
        case ack = 3
        case commit = 4
        /// A heartbeat in either direction. The learner's reply lists its active sessions; see ``SessionTouches``.
        case ping = 5
        /// A learner's query whether a session is alive, or the leader's reply; see ``RevalidationRequest`` and
        /// ``RevalidationAnswer``.
        case revalidate = 6
        /// Leader to learner: the oldest forwarded sync is done.
        case sync = 7
        /// Leader to observer: a committed proposal.
        case inform = 8
        case commitAndActivate = 9
        /// Leader to learner: all catch-up data has been sent. The payload is the text of the newest configuration.
        case newLeader = 10
        /// Follower to leader: the first packet; see ``LearnerInfo``.
        case followerInfo = 11
        case upToDate = 12
        /// Leader to learner: the proposals that follow bring the learner up to this zxid.
        case diff = 13
        /// Leader to learner: remove all log entries after this zxid.
        case truncate = 14
        /// Leader to learner: a raw snapshot at this zxid follows.
        case snapshot = 15
        /// Observer to leader: the first packet; see ``LearnerInfo``.
        case observerInfo = 16
        /// Leader to learner: the new epoch; see ``LeaderInfo``.
        case leaderInfo = 17
        /// Learner to leader: the epoch is accepted; see ``AckEpoch``.
        case ackEpoch = 18
        case informAndActivate = 19
        /// Leader to learner, only between Conclave's servers: a session has reconnected; see ``SessionMove``.
        case moved = 0xC0C1
    }

    /// The size of an empty packet: the kind, the zxid, and the length fields of the data and the identities.
    package static let minimumBytes = 20
    /// The value of the zxid field in packets that do not refer to a transaction.
    package static let noZxid = Zxid(rawValue: -1)

    package var kind: Kind
    package var zxid: Zxid
    /// The packet's data. `nil` is encoded as null, which differs from empty data.
    package var payload: SharedBytes?
    /// The identities of the client that sent a forwarded request. `nil` is encoded as null.
    package var identities: [Identity]?

    package init(_ kind: Kind, zxid: Zxid = QuorumPacket.noZxid, data: [UInt8]? = nil, identities: [Identity]? = nil) {
        self.kind = kind
        self.zxid = zxid
        payload = data.map(SharedBytes.init)
        self.identities = identities
    }

    /// The payload as a separate array. Reading this copies the payload if it is part of a larger buffer.
    package var data: [UInt8]? {
        get { payload?.bytes }
        set { payload = newValue.map(SharedBytes.init) }
    }

    /// Appends the encoded packet to `writer`.
    package func encode(into writer: inout ByteWriter) {
        Self.encode(kind, zxid: zxid, data: data, identities: identities, into: &writer)
    }

    /// The packet in its wire format.
    package var bytes: [UInt8] {
        var writer = ByteWriter(capacity: Self.minimumBytes + (payload?.count ?? 0))
        encode(into: &writer)
        return writer.bytes
    }

    /// Encodes a packet directly from its fields, without creating a `QuorumPacket`.
    package static func encode(
        _ kind: Kind, zxid: Zxid, data: [UInt8]? = nil, identities: [Identity]? = nil, into writer: inout ByteWriter
    ) {
        let (type, upper, lower) = (kind.rawValue.word, zxid.rawValue.upperWord, zxid.rawValue.lowerWord)
        // Fast path: most packets are acknowledgements and commits, which have no data and need only one write.
        if data == nil, identities == nil {
            return writer.writeWords((type, upper, lower, Int32(-1).word, Int32(-1).word))
        }
        writer.writeWords((type, upper, lower))
        writer.writeBuffer(data)
        encode(identities, into: &writer)
    }

    /// Writes the list of identities, which is the last field of every packet.
    static func encode(_ identities: [Identity]?, into writer: inout ByteWriter) {
        if let identities { writer.writeIdentities(identities) } else { writer.writeInt32(-1) }
    }
}
