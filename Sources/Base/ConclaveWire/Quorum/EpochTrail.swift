import ConclaveCore

/// The newest epochs of a history whose leaders had a quorum and knew of ids. Leaders hand it to their learners.
///
/// It shows where two copies of one history have parted, also when the logs of that time are gone. Each entry is true by itself:
/// a trail with holes proves less, and nothing wrong.
///
/// ```
/// int count | (int epoch | long tag | long before) …
/// ```
package struct EpochTrail: Equatable, Sendable {
    private struct Entry: Equatable, Sendable {
        let epoch: Int64
        /// Random. A majority that starts from old disks counts epochs again, with other tags.
        let tag: Int64
        /// The last transaction in front of the epoch.
        let before: Zxid
    }

    private static let limit = Limits.epochTrail.value

    /// The oldest first.
    private var entries: [Entry] = []

    package init() {}

    package mutating func begin(_ epoch: Int64, tag: Int64, behind last: Zxid) {
        let entry = Entry(epoch: epoch, tag: tag, before: lastTransaction(through: max(last, .zero)))
        entries = entries.filter { $0.epoch < epoch }.suffix(Self.limit - 1) + [entry]
    }

    /// The begin of an epoch is no transaction: what lies in front of it, as far as that is known.
    package func lastTransaction(through zxid: Zxid) -> Zxid {
        zxid.counter == 0 ? entries.last { $0.epoch == zxid.epoch }?.before ?? zxid : zxid
    }

    /// The last transaction of this history in front of one that it is known to lack.
    package func fork(before zxid: Zxid) -> Zxid? {
        entries.first { $0.before < zxid && zxid.epoch < $0.epoch }?.before
    }

    /// The first epoch up to a limit that both have had, each its own.
    package func twinEpoch(in other: EpochTrail, through last: Zxid) -> Int64? {
        entries.first { own in
            own.epoch <= last.epoch && other.entries.contains { $0.epoch == own.epoch && $0.tag != own.tag }
        }?
        .epoch
    }

    package init(from reader: inout ByteReader) throws(DecodingError) {
        let count = try reader.readInt32()
        guard count >= 0, Int(count) <= Self.limit else { throw .badLength(count) }
        for _ in 0..<count {
            entries.append(
                Entry(
                    epoch: Int64(try reader.readInt32()), tag: try reader.readInt64(),
                    before: Zxid(rawValue: max(0, try reader.readInt64()))))
        }
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeInt32(Int32(entries.count))
        for entry in entries {
            writer.writeInt32(Int32(clamping: entry.epoch))
            writer.writeInt64(entry.tag)
            writer.writeInt64(entry.before.rawValue)
        }
    }
}
