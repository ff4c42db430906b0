import ConclaveCore

/// A record of the most recent epochs in a transaction history, which leaders send to their followers and observers. It
/// includes only epochs whose leader had a quorum and supported cluster ids.
///
/// Comparing two records shows where two copies of a history diverged, even after the logs from that time have been
/// deleted. Each entry is valid on its own, so missing entries can hide a divergence but never suggest a false one.
///
/// ```
/// int count | (int epoch | long tag | long before) …
/// ```
package struct EpochHistory: Equatable, Sendable {
    private struct Entry: Equatable, Sendable {
        let epoch: Int64
        /// A random value that distinguishes epochs with the same number. A majority that restarts from old disks
        /// reuses epoch numbers, but draws different tags.
        let tag: Int64
        /// The last transaction before this epoch began.
        let before: Zxid
    }

    private static let limit = Limits.epochHistory.value

    /// The recorded epochs, oldest first.
    private var entries: [Entry] = []

    package init() {}

    /// Whether the record reaches back to the history's first epoch, and that epoch began without any data.
    package var beginsEmpty: Bool { start == .zero }

    /// The last transaction before the oldest recorded epoch, or `nil` if no epoch is recorded.
    package var start: Zxid? { entries.first?.before }

    /// The origin of a history that ``beginsEmpty``.
    package var origin: HistoryOrigin? { beginsEmpty ? HistoryOrigin(epoch: entries[0].epoch) : nil }

    package mutating func begin(_ epoch: Int64, tag: Int64, behind last: Zxid) {
        let entry = Entry(epoch: epoch, tag: tag, before: lastTransaction(through: max(last, .zero)))
        entries = entries.filter { $0.epoch < epoch }.suffix(Self.limit - 1) + [entry]
    }

    /// Returns the last real transaction at or before `zxid`. A zxid with counter 0 only marks the start of an epoch,
    /// so it maps to the last transaction before that epoch, if the epoch is recorded.
    package func lastTransaction(through zxid: Zxid) -> Zxid {
        zxid.counter == 0 ? entries.last { $0.epoch == zxid.epoch }?.before ?? zxid : zxid
    }

    /// If the record proves that this history lacks `zxid`, returns this history's last transaction before `zxid`.
    /// Otherwise returns `nil`.
    package func fork(before zxid: Zxid) -> Zxid? {
        entries.first { $0.before < zxid && zxid.epoch < $0.epoch }?.before
    }

    /// Returns the transaction after which a leader's record does not confirm this history, which ends at `last`.
    ///
    /// A server records an epoch when it begins to serve, so a leader can lack an epoch whose transactions it has. They
    /// may then differ from those with the same zxids in this history. If the leader lacks the epoch after this
    /// history's last one, it cannot tell how much of that last epoch it has.
    ///
    /// - Returns: `nil` if the leader has recorded the last epoch of this history and where it ended, or has dropped it
    ///   as too old.
    package func unconfirmed(by leader: EpochHistory, through last: Zxid) -> Zxid? {
        if leader.entries.count == Self.limit, last.epoch < leader.entries[0].epoch { return nil }
        let next = leader.entries.first { $0.epoch > last.epoch }
        let isEndKnown = next.map { $0.before.epoch <= last.epoch } ?? true
        let confirmed = leader.entries.filter { isEndKnown || $0.epoch != last.epoch }
        let newestFirst = entries.filter { $0.epoch <= last.epoch }.reversed()
        return newestFirst.prefix { !confirmed.contains($0) }.map(\.before).min()
    }

    /// Returns the first epoch, up to the epoch of `last`, that both records contain with different tags. Such an epoch
    /// proves that the histories have diverged.
    package func conflictingEpoch(in other: EpochHistory, through last: Zxid) -> Int64? {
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
