import ConclaveCore

/// One segment of a backup: an exact snapshot and the transactions that follow it.
package struct BackupPart: Equatable, Sendable {
    /// The number N in the part's file names, `N.snapshot` and `N.log`.
    package let number: Int64
    /// The zxid of the snapshot.
    package let start: Zxid
    /// The earliest time at which the ensemble is known to have been in the snapshot's state, in milliseconds since
    /// 1970.
    package let sinceMilliseconds: Int64
    /// The newest transaction.
    package var end: Zxid
    /// The latest time at which ``end`` is known to have been the newest transaction.
    package var untilMilliseconds: Int64
    /// The newest transaction that is known to be committed; below ``start`` if there is none.
    package var committed = Zxid(rawValue: -1)
    package var snapshotBytes: Int64 = 0
    /// The durable length of the part's log. An interrupted backup may have left additional bytes, which are ignored.
    package var logBytes: Int64 = 0

    package init(number: Int64, start: Zxid, sinceMilliseconds: Int64) {
        self.number = number
        self.start = start
        self.sinceMilliseconds = sinceMilliseconds
        (end, untilMilliseconds) = (start, sinceMilliseconds)
    }
}

/// The index of a backup. Files and bytes that it does not list are not part of the backup.
package struct BackupCatalog: Equatable, Sendable {
    /// The parts, oldest first. Each starts where the previous part ends, or later if the backup has a gap.
    package var parts: [BackupPart] = []

    package init() {}

    /// The continuous ranges of the backup, formed by merging parts that have no gap between them.
    package var ranges: [BackupPart] {
        parts.reduce(into: []) { ranges, part in
            guard var range = ranges.last, range.end == part.start else { return ranges.append(part) }
            (range.end, range.untilMilliseconds) = (part.end, part.untilMilliseconds)
            range.committed = max(range.committed, part.committed)
            range.snapshotBytes += part.snapshotBytes
            range.logBytes += part.logBytes
            ranges[ranges.count - 1] = range
        }
    }

    /// The newest state that is known to be committed.
    package var newestCommitted: Zxid? { parts.last { $0.committed >= $0.start }?.committed }

    /// Marks `zxid` and all earlier transactions of its epoch as committed, even across a gap.
    ///
    /// A part that ends in an earlier epoch is unaffected, because a later leader may have truncated its last
    /// transactions.
    package mutating func confirm(_ zxid: Zxid) {
        for index in parts.indices where parts[index].end.epoch == zxid.epoch {
            parts[index].committed = max(parts[index].committed, min(zxid, parts[index].end))
        }
    }

    /// Removes the parts that end before the given time, but always keeps the part with the newest committed state.
    package mutating func forget(before milliseconds: Int64) {
        guard let needed = parts.lastIndex(where: { $0.committed >= $0.start }) else { return }
        parts.removeFirst(parts[..<needed].prefix { $0.untilMilliseconds < milliseconds }.count)
    }
}

extension BackupCatalog {
    var rows: [[Int64]] {
        parts.map {
            [
                $0.number, $0.start.rawValue, $0.sinceMilliseconds, $0.end.rawValue, $0.untilMilliseconds,
                $0.committed.rawValue, $0.snapshotBytes, $0.logBytes,
            ]
        }
    }

    static let columns = 8

    init(rows: [[Int64]]) {
        parts = rows.map { row in
            var part = BackupPart(number: row[0], start: Zxid(rawValue: row[1]), sinceMilliseconds: row[2])
            (part.end, part.untilMilliseconds) = (Zxid(rawValue: row[3]), row[4])
            (part.committed, part.snapshotBytes, part.logBytes) = (Zxid(rawValue: row[5]), row[6], row[7])
            return part
        }
    }
}

/// The epochs and sequence numbers that earlier restores of this backup have used, so that the next restore chooses
/// higher ones.
package struct RestoreRecord: Equatable, Sendable {
    /// The epoch of the last restored state.
    package var epoch: Int64 = 0
    /// The total by which all restores so far have advanced sequence numbers.
    package var margin: Int64 = 0

    package init() {}
}
