import ConclaveCore
import ConclaveStorage

/// The payload of FOLLOWERINFO and OBSERVERINFO, with which a learner (a follower or observer) introduces itself to the
/// leader.
///
/// ```
/// long serverid | int protocolVersion | long configVersion | int leaseMilliseconds
/// ```
///
/// Old versions of Apache ZooKeeper omit the two versions, or the entire payload. Only Conclave's learners send the lease, which Apache's
/// leaders ignore.
package struct LearnerInfo: Equatable, Sendable {
    /// The protocol version since Apache ZooKeeper 3.4, in which a new epoch is acknowledged in a separate step.
    package static let protocolVersion: Int32 = 0x10000

    /// The learner's id, or `nil` if it sent none.
    package var serverID: ServerID?
    package var protocolVersion: Int32
    /// The version of the learner's committed configuration.
    package var configurationVersion: Int64
    /// How long after each PING this learner promises not to help elect another leader. It is `nil` if the learner does
    /// not support leases and heartbeats.
    package var leaseMilliseconds: Int32?
    /// Whether the learner has lost data, and may therefore have forgotten promises that it made to another leader.
    package var hasForgotten = false

    package init(
        serverID: ServerID?, protocolVersion: Int32 = LearnerInfo.protocolVersion, configurationVersion: Int64,
        leaseMilliseconds: Int32? = nil
    ) {
        self.leaseMilliseconds = leaseMilliseconds
        self.serverID = serverID
        self.protocolVersion = protocolVersion
        self.configurationVersion = configurationVersion
    }

    /// Decodes the fields that are present. An empty payload gives a learner without an id.
    package init(_ data: [UInt8]?) {
        var reader = ByteReader(data ?? [])
        // Each field may be missing, in which case it gets the value that the oldest releases imply.
        serverID = (try? reader.readInt64()).map(ServerID.init(rawValue:))
        protocolVersion = (try? reader.readInt32()) ?? 0
        configurationVersion = (try? reader.readInt64()) ?? 0
        if (4...5).contains(reader.remaining) { leaseMilliseconds = try? reader.readInt32() }
        if reader.offset >= 20, reader.remaining == 1 { hasForgotten = (try? reader.readBool()) == true }
    }

    /// The encoded payload: 20 bytes, plus four with a lease, plus one if the learner has lost data.
    package var data: [UInt8] {
        var writer = ByteWriter(capacity: 24)
        writer.writeInt64(serverID?.rawValue ?? -1)
        writer.writeInt32(protocolVersion)
        writer.writeInt64(configurationVersion)
        if let leaseMilliseconds { writer.writeInt32(leaseMilliseconds) }
        if hasForgotten { writer.writeByte(1) }
        return writer.bytes
    }
}

/// The payload of LEADERINFO, with which the leader proposes its new epoch. The epoch itself is in the packet's zxid.
///
/// ```
/// int protocolVersion | byte revalidation | int beatMilliseconds | claim
/// ```
///
/// Only Conclave's leaders send the fields after the version, and Apache's learners ignore them.
package struct LeaderInfo: Equatable, Sendable {
    package var protocolVersion: Int32
    package var revalidation: RevalidationLevel
    /// The longest interval between two PINGs from this leader, or 0 if it makes no such promise.
    package var beatMilliseconds: Int32
    /// The status of the leader's cluster id, or `nil` if the leader does not support cluster ids.
    package var history: HistoryClaim?

    package init(
        protocolVersion: Int32 = LearnerInfo.protocolVersion, revalidation: RevalidationLevel = .plain,
        beatMilliseconds: Int32 = 0
    ) {
        self.beatMilliseconds = beatMilliseconds
        self.protocolVersion = protocolVersion
        self.revalidation = revalidation
    }

    package init(_ data: [UInt8]?) throws(DecodingError) {
        var reader = ByteReader(data ?? [])
        protocolVersion = try reader.readInt32()
        revalidation = RevalidationLevel(rawValue: (try? reader.readByte()) ?? 0) ?? .beforeLogin
        beatMilliseconds = max(0, (try? reader.readInt32()) ?? 0)
        history = try? HistoryClaim(from: &reader)
    }

    /// The encoded payload, which has 4, 5, 9 or 21 bytes depending on the optional fields.
    package var data: [UInt8] {
        var writer = ByteWriter(capacity: 9)
        writer.writeInt32(protocolVersion)
        let hasBeat = beatMilliseconds > 0 || history != nil
        if revalidation != .plain || hasBeat { writer.writeByte(revalidation.rawValue) }
        if hasBeat { writer.writeInt32(beatMilliseconds) }
        history?.encode(into: &writer)
        return writer.bytes
    }
}

/// The payload of ACKEPOCH: `int currentEpoch | claim | byte 1 | long epoch | long moves`. The packet's zxid field holds
/// the learner's last zxid.
package struct AckEpoch: Equatable, Sendable {
    /// The epoch of the learner's current history. It is `nil` (-1 on the wire) if the learner had already accepted the
    /// new epoch, in which case this acknowledgement must not count towards the quorum.
    package var currentEpoch: Int64?
    /// The status of the learner's cluster id. It is sent only if the leader has sent its own status.
    package var history: HistoryClaim?
    /// The moves of sessions that the learner has heard of; `nil` if it does not understand ``SessionMove``. It is sent
    /// only together with `history`.
    package var moves: MoveCount?

    package init(currentEpoch: Int64?) { self.currentEpoch = currentEpoch }

    package init(_ data: [UInt8]?) throws(DecodingError) {
        var reader = ByteReader(data ?? [])
        let epoch = try reader.readInt32()
        currentEpoch = epoch == -1 ? nil : Int64(epoch)
        history = try? HistoryClaim(from: &reader)
        guard history != nil, reader.remaining >= 17 else { return }
        try reader.skip(1)
        moves = MoveCount(epoch: try reader.readInt64(), count: try reader.readInt64())
    }

    /// The encoded payload: 4 bytes, plus 13 with `history`, and 16 with `moves`.
    package var data: [UInt8] {
        var writer = ByteWriter(capacity: 4)
        writer.writeInt32(currentEpoch.map(Int32.init(truncatingIfNeeded:)) ?? -1)
        guard let history else { return writer.bytes }
        history.encode(into: &writer)
        // Without this byte, a leader of 0.4.0 adds a tick to the timeouts of the learner's sessions.
        writer.writeByte(1)
        if let moves {
            writer.writeInt64(moves.epoch)
            writer.writeInt64(moves.count)
        }
        return writer.bytes
    }
}
