import ConclaveCore

/// One exact snapshot in a backup, and the transactions behind it.
package struct BackupPart: Equatable, Sendable {
    /// Names its two files.
    package let number: Int64
    /// The zxid of the snapshot.
    package let start: Zxid
    /// The earliest time at which the snapshot is known to have been the state; milliseconds since 1970.
    package let sinceMilliseconds: Int64
    /// The newest transaction.
    package var end: Zxid
    /// The latest time at which ``end`` is known to have been the newest transaction.
    package var untilMilliseconds: Int64
    /// The newest transaction that is known to be committed; below ``start`` if there is none.
    package var committed = Zxid(rawValue: -1)
    package var snapshotBytes: Int64 = 0
    /// How much of the log is durable. An interrupted backup may have left more.
    package var logBytes: Int64 = 0

    package init(number: Int64, start: Zxid, sinceMilliseconds: Int64) {
        self.number = number
        self.start = start
        self.sinceMilliseconds = sinceMilliseconds
        (end, untilMilliseconds) = (start, sinceMilliseconds)
    }
}

/// What a backup holds. Files count only as far as the catalog names them.
package struct BackupCatalog: Equatable, Sendable {
    /// Oldest first. Each one starts where the one before ends, or later: that is a gap.
    package var parts: [BackupPart] = []

    package init() {}

    /// Parts without a gap between them, each run as one.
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

    /// Notes that a transaction is committed, and with it the earlier ones of its epoch, also beyond a gap.
    ///
    /// It says nothing about a part that ends in an earlier epoch: that end may have been cut off.
    package mutating func confirm(_ zxid: Zxid) {
        for index in parts.indices where parts[index].end.epoch == zxid.epoch {
            parts[index].committed = max(parts[index].committed, min(zxid, parts[index].end))
        }
    }

    /// Forgets the parts that end before a time, but not the newest committed state.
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

/// What restores from a backup have used up, so that the next one stays above it.
package struct RestoreRecord: Equatable, Sendable {
    /// The epoch of the last restored state.
    package var epoch: Int64 = 0
    /// The sum of all margins.
    package var margin: Int64 = 0

    package init() {}
}
