import ConclaveCore
import ConclaveStorage

/// The options of a restore: the restore point, and how far epochs, sequence numbers and counters are advanced.
package struct RestoreOptions: Sendable {
    package enum Moment: Equatable, Sendable {
        case latest
        /// The state directly after this transaction.
        case zxid(Zxid)
        /// The state before the first transaction that is later than this time, in milliseconds since 1970.
        case time(Int64)
    }

    /// How far a restore advances the epoch. It allows for this many elections that the backup has not seen. The restore
    /// itself reads no clock, so that it has the same result on every machine. The first start adds a ``FirstEpoch``.
    package static let epochMargin = 10 * FirstEpoch.margin
    /// The factor by which the margin for id counters exceeds `margin`. Ids are reserved in blocks, much faster than
    /// nodes are created, and have 63 bits.
    package static let blockFactor: Int64 = 1_000

    package var moment = Moment.latest
    /// Whether the restore may include transactions that are not known to be committed.
    package var takesUnconfirmed = false
    /// Whether unreadable files after the restore point are skipped. The numbers issued in them are then unknown.
    package var skipsDamage = false
    /// How far sequence numbers are advanced, to allow for numbers that were issued but never backed up.
    package var margin: Int64 = 1_000_000
    /// A fencing token (zxid) that is known to have been issued. The restored ensemble starts above it.
    package var above = Zxid.zero
    /// The subtrees whose counter nodes issue unique ids and must therefore be advanced.
    package var idPaths: [NodePath] = []

    /// Returns whether a restore may have happened between two transactions. A restore makes the epoch jump by at least
    /// `epochMargin`, and only a ``FirstEpoch`` can do so too.
    package static func liesBetween(_ earlier: Zxid, and later: Zxid) -> Bool {
        Int64(later.epoch) - Int64(earlier.epoch) >= epochMargin
    }

    package init(to moment: Moment = .latest) { self.moment = moment }
}

/// A summary of the changes that a restore makes.
package struct RestoreReport: Sendable {
    /// The last transaction of the restored history.
    package var moment = Zxid.zero
    package var timeMilliseconds: Int64 = 0
    /// The tree's digest at the restore point, before sessions are closed and numbers are advanced.
    package var digest: Int64 = 0
    /// The zxid from which the restored servers continue.
    package var zxid = Zxid.zero
    package var record = RestoreRecord()
    package var nodes = 0
    package var endedSessions = 0
    package var removedEphemerals = 0
    /// Nodes created after the restore point, which are recreated without their data to preserve their numbering.
    package var added: [NodePath] = []
    /// Nodes created after the restore point that are not recreated, because their data would have to be invented.
    /// Their numbering restarts.
    package var notAdded: [NodePath] = []
    /// Nodes that have no sequence numbers left.
    package var exhausted: [NodePath] = []
    /// The counter nodes whose values are advanced.
    package var raisedCounters: [NodePath] = []
    /// Nodes that look like counters but are outside `idPaths`, and so are rolled back like all other data.
    package var otherCounters: [NodePath] = []
    /// The errors that were skipped because of ``RestoreOptions/skipsDamage``.
    package var damage: [StorageError] = []

    package init() {}
}

/// The work that a backup has done since its last progress report.
package struct BackupProgress: Equatable, Sendable {
    package var transactions = 0
    package var snapshots = 0
    /// New gaps in the backup. States between the bounds of a gap cannot be restored.
    package var gaps: [ClosedRange<Zxid>] = []
    /// Ranges that were dropped from the backup, because the transactions after the lower bound were never committed.
    package var cuts: [ClosedRange<Zxid>] = []
    /// Corruption in the server's files that the backup skipped by starting from a later snapshot.
    package var damage: [StorageError] = []

    package init() {}
}
