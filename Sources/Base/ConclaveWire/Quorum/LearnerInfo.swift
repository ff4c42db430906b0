import ConclaveCore

/// The data of FOLLOWERINFO and OBSERVERINFO: who a learner is.
///
/// ```
/// long serverid | int protocolVersion | long configVersion | int leaseMilliseconds
/// ```
///
/// Old releases send less: the version and the configuration's version may be missing, or all of it. Only Conclave's
/// learners send the last part; Apache's leaders do not read it.
package struct LearnerInfo: Equatable, Sendable {
    /// The protocol spoken since release 3.4, with epochs acknowledged on their own.
    package static let protocolVersion: Int32 = 0x10000

    /// `nil` for a learner without a number.
    package var serverID: ServerID?
    package var protocolVersion: Int32
    /// The version of the learner's committed configuration.
    package var configurationVersion: Int64
    /// For how long after a PING this learner helps nobody else to lead; `nil` if it knows nothing of leases and heartbeats.
    package var leaseMilliseconds: Int32?
    /// It has lost data, and may have promised another leader what it no longer knows.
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

    /// Reads what is there; a learner that tells nothing has no number.
    package init(_ data: [UInt8]?) {
        var reader = ByteReader(data ?? [])
        // Each part may be missing, and then stands for its oldest value.
        serverID = (try? reader.readInt64()).map(ServerID.init(rawValue:))
        protocolVersion = (try? reader.readInt32()) ?? 0
        configurationVersion = (try? reader.readInt64()) ?? 0
        if (4...5).contains(reader.remaining) { leaseMilliseconds = try? reader.readInt32() }
        if reader.offset >= 20, reader.remaining == 1 { hasForgotten = (try? reader.readBool()) == true }
    }

    /// 20 bytes, four more with a lease, and one more if it has forgotten.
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

/// The data of LEADERINFO. The epoch is in the packet's zxid.
///
/// ```
/// int protocolVersion | boolean confirmsSessions | int beatMilliseconds | claim
/// ```
///
/// Only Conclave's leaders send more than the version; Apache's learners do not read it.
package struct LeaderInfo: Equatable, Sendable {
    package var protocolVersion: Int32
    /// Whether this leader says that a session lives only when a quorum has followed it since it was asked.
    package var confirmsSessions: Bool
    /// The time between two PINGs of this leader at the most; 0 if it promises none.
    package var beatMilliseconds: Int32
    /// `nil` from a leader that knows nothing of ids.
    package var history: HistoryClaim?

    package init(
        protocolVersion: Int32 = LearnerInfo.protocolVersion, confirmsSessions: Bool = false,
        beatMilliseconds: Int32 = 0
    ) {
        self.beatMilliseconds = beatMilliseconds
        self.protocolVersion = protocolVersion
        self.confirmsSessions = confirmsSessions
    }

    package init(_ data: [UInt8]?) throws(DecodingError) {
        var reader = ByteReader(data ?? [])
        protocolVersion = try reader.readInt32()
        confirmsSessions = (try? reader.readBool()) ?? false
        beatMilliseconds = max(0, (try? reader.readInt32()) ?? 0)
        history = try? HistoryClaim(from: &reader)
    }

    /// 4, 5, 9 or 21 bytes.
    package var data: [UInt8] {
        var writer = ByteWriter(capacity: 9)
        writer.writeInt32(protocolVersion)
        let hasBeat = beatMilliseconds > 0 || history != nil
        if confirmsSessions || hasBeat { writer.writeBool(confirmsSessions) }
        if hasBeat { writer.writeInt32(beatMilliseconds) }
        history?.encode(into: &writer)
        return writer.bytes
    }
}

/// The data of ACKEPOCH: `int currentEpoch | claim`. The learner's last zxid is the packet's.
package struct AckEpoch: Equatable, Sendable {
    /// The epoch whose history the learner has; `nil` if it had promised the new epoch before and so may not be counted
    /// again (on the wire -1).
    package var currentEpoch: Int64?
    /// Only in answer to a leader that has told its own.
    package var history: HistoryClaim?

    package init(currentEpoch: Int64?) { self.currentEpoch = currentEpoch }

    package init(_ data: [UInt8]?) throws(DecodingError) {
        var reader = ByteReader(data ?? [])
        let epoch = try reader.readInt32()
        currentEpoch = epoch == -1 ? nil : Int64(epoch)
        history = try? HistoryClaim(from: &reader)
    }

    /// 4 or 16 bytes.
    package var data: [UInt8] {
        var writer = ByteWriter(capacity: 4)
        writer.writeInt32(currentEpoch.map(Int32.init(truncatingIfNeeded:)) ?? -1)
        history?.encode(into: &writer)
        return writer.bytes
    }
}
