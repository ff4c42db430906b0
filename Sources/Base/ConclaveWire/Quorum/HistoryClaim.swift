import ConclaveCore

/// Tells one line of transactions from all others. Zxids do not: every ensemble begins to count at 0x100000001.
package struct HistoryID: Hashable, Sendable, CustomStringConvertible {
    /// Never 0, which stands for none on the wire and in files.
    package let rawValue: Int64

    package init?(rawValue: Int64) {
        guard rawValue != 0 else { return nil }
        self.rawValue = rawValue
    }

    package init(random: UInt64) { rawValue = Int64(bitPattern: max(1, random)) }

    /// Sixteen hexadecimal digits.
    package var description: String {
        let digits = String(UInt64(bitPattern: rawValue), radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }
}

/// What a server knows of the id of its history.
///
/// ```
/// long id, 0 for none | int epoch in which it was proposed, 0 if it is settled
/// ```
package enum HistoryClaim: Equatable, Sendable {
    case unnamed
    /// A leader has proposed it. A later one may propose another.
    case proposed(HistoryID, epoch: Int64)
    /// A quorum has stored it. Only such an id keeps servers apart.
    case settled(HistoryID)

    package var id: HistoryID? {
        switch self {
        case .unnamed: nil
        case .proposed(let id, _), .settled(let id): id
        }
    }

    package var settledID: HistoryID? { if case .settled(let id) = self { id } else { nil } }

    /// The other's id, if the two are known to be of different histories.
    package func rival(in other: HistoryClaim?) -> HistoryID? {
        guard let own = settledID, let theirs = other?.settledID, own != theirs else { return nil }
        return theirs
    }

    package init(from reader: inout ByteReader) throws(DecodingError) {
        let (number, epoch) = (try reader.readInt64(), try reader.readInt32())
        self =
            HistoryID(rawValue: number).map { epoch == 0 ? .settled($0) : .proposed($0, epoch: Int64(epoch)) }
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

    /// As the data of UPTODATE.
    package var data: [UInt8] {
        var writer = ByteWriter(capacity: 12)
        encode(into: &writer)
        return writer.bytes
    }

    /// `nil` for what other releases send.
    package init?(_ data: [UInt8]?) {
        var reader = ByteReader(data ?? [])
        guard let claim = try? HistoryClaim(from: &reader) else { return nil }
        self = claim
    }
}

/// The data of DIFF, TRUNC and SNAP, for learners that know of ids: how the leader's history stands to theirs.
///
/// ```
/// claim | long shared, -1 if unknown | boolean hasDigest | long digest | trail
/// ```
package struct HistoryOffer: Equatable, Sendable {
    package var claim: HistoryClaim
    /// The leader's newest transaction that is not behind the learner's last one, if it has that in memory.
    package var shared: Zxid?
    /// That of the leader's tree after that one; without it, after the learner's last transaction.
    package var digest: Int64?
    /// With the epoch of this leader.
    package var trail: EpochTrail

    package init(_ claim: HistoryClaim, shared: Zxid?, digest: Int64?, trail: EpochTrail) {
        self.trail = trail
        self.claim = claim
        self.shared = shared
        self.digest = digest
    }

    /// `nil` for what other releases send.
    package init?(_ data: [UInt8]?) {
        var reader = ByteReader(data ?? [])
        do {
            claim = try HistoryClaim(from: &reader)
            let (zxid, hasDigest, value) = (try reader.readInt64(), try reader.readBool(), try reader.readInt64())
            shared = zxid < 0 ? nil : Zxid(rawValue: zxid)
            digest = hasDigest ? value : nil
            trail = try EpochTrail(from: &reader)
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
