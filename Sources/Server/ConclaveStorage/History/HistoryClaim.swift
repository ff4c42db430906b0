import ConclaveCore

/// A random id that distinguishes one ensemble's transaction history from all others. Zxids cannot do that, because
/// every ensemble starts counting at 0x100000001.
package struct ClusterID: Hashable, Sendable, CustomStringConvertible {
    /// The id's value. It is never 0, because 0 means "no id" on the wire and in files.
    package let rawValue: Int64

    package init?(rawValue: Int64) {
        guard rawValue != 0 else { return nil }
        self.rawValue = rawValue
    }

    package init(random: UInt64) { rawValue = Int64(bitPattern: max(1, random)) }

    /// The id as sixteen hexadecimal digits.
    package var description: String {
        let digits = String(UInt64(bitPattern: rawValue), radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }
}

/// The status of a server's cluster id: absent, proposed by a leader, or stored by a quorum.
///
/// ```
/// long id, 0 for none | int epoch in which it was proposed, 0 if it is settled
/// ```
package enum HistoryClaim: Equatable, Sendable {
    case unnamed
    /// The leader of this epoch has proposed the id. A later leader may still propose a different id.
    case proposed(ClusterID, epoch: Int64)
    /// A quorum has stored the id, so it is final. Servers refuse each other only if their settled ids differ.
    case settled(ClusterID)

    package var id: ClusterID? {
        switch self {
        case .unnamed: nil
        case .proposed(let id, _), .settled(let id): id
        }
    }

    package var settledID: ClusterID? { if case .settled(let id) = self { id } else { nil } }

    /// Returns the other server's id if both ids are settled and differ, which proves that the histories differ.
    package func rival(in other: HistoryClaim?) -> ClusterID? {
        guard let own = settledID, let theirs = other?.settledID, own != theirs else { return nil }
        return theirs
    }

    package init(from reader: inout ByteReader) throws(DecodingError) {
        let (number, epoch) = (try reader.readInt64(), try reader.readInt32())
        self =
            ClusterID(rawValue: number).map { epoch == 0 ? .settled($0) : .proposed($0, epoch: Int64(epoch)) }
            ?? .unnamed
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeInt64(id?.rawValue ?? 0)
        if case .proposed(_, let epoch) = self {
            writer.writeInt32(Int32(clamping: epoch))
        } else {
            writer.writeInt32(0)
        }
    }

    /// The claim encoded as the payload of an UPTODATE packet.
    package var data: [UInt8] {
        var writer = ByteWriter(capacity: 12)
        encode(into: &writer)
        return writer.bytes
    }

    /// Decodes a claim from a packet's payload. Returns `nil` if the sender's release does not include a claim.
    package init?(_ data: [UInt8]?) {
        var reader = ByteReader(data ?? [])
        guard let claim = try? HistoryClaim(from: &reader) else { return nil }
        self = claim
    }
}

/// The payload of a DIFF, TRUNC or SNAP packet for learners that support cluster ids. It lets the learner check whether
/// its history has diverged from the leader's.
///
/// ```
/// claim | long shared, -1 if unknown | boolean hasDigest | long digest | trail
/// ```
package struct HistoryOffer: Equatable, Sendable {
    package var claim: HistoryClaim
    /// The leader's newest transaction at or before the learner's last zxid, or `nil` if the leader's in-memory log
    /// does not reach back that far.
    package var shared: Zxid?
    /// The digest of the leader's tree after the transaction `shared` or, if `shared` is `nil`, after the learner's
    /// last transaction.
    package var digest: Int64?
    /// The leader's record of recent epochs, including its current epoch.
    package var trail: EpochHistory

    package init(_ claim: HistoryClaim, shared: Zxid?, digest: Int64?, trail: EpochHistory) {
        self.trail = trail
        self.claim = claim
        self.shared = shared
        self.digest = digest
    }

    /// Decodes an offer from a packet's payload. Returns `nil` if the sender's release does not include an offer.
    package init?(_ data: [UInt8]?) {
        var reader = ByteReader(data ?? [])
        do {
            claim = try HistoryClaim(from: &reader)
            let (zxid, hasDigest, value) = (try reader.readInt64(), try reader.readBool(), try reader.readInt64())
            shared = zxid < 0 ? nil : Zxid(rawValue: zxid)
            digest = hasDigest ? value : nil
            trail = try EpochHistory(from: &reader)
        } catch {
            return nil
        }
    }

    package var data: [UInt8] {
        var writer = ByteWriter()
        claim.encode(into: &writer)
        writer.writeInt64(shared?.rawValue ?? -1)
        writer.writeBool(digest != nil)
        writer.writeInt64(digest ?? 0)
        trail.encode(into: &writer)
        return writer.bytes
    }
}
