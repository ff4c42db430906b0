import ConclaveCore
import ConclaveStorage

/// What is to be restored, and how far numbers move on.
package struct RestoreOrder: Sendable {
    package enum Moment: Equatable, Sendable {
        case latest
        /// Directly after this transaction.
        case zxid(Zxid)
        /// Before the first transaction with a later time; milliseconds since 1970.
        case time(Int64)
    }

    /// How many elections may have happened that the backup does not know of.
    package static let epochMargin: Int64 = 10_000
    /// Ids in blocks are drawn much faster than nodes are made, and have 63 bits.
    package static let blockFactor: Int64 = 1_000

    package var moment = Moment.latest
    /// Whether transactions count that are not known to be committed.
    package var takesUnconfirmed = false
    /// Whether later files that cannot be read are passed over. The numbers in them are then unknown.
    package var skipsDamage = false
    /// How many sequence numbers a node may have given out that the backup does not know of.
    package var margin: Int64 = 1_000_000
    /// A token that is known to have been given out.
    package var above = Zxid.zero
    /// At and below these paths, counters in the data of nodes give out ids.
    package var idPaths: [NodePath] = []

    /// Whether a restore lies between two transactions: nothing else makes the epoch leap by the margin.
    package static func liesBetween(_ earlier: Zxid, and later: Zxid) -> Bool {
        Int64(later.epoch) - Int64(earlier.epoch) >= epochMargin
    }

    package init(to moment: Moment = .latest) { self.moment = moment }
}

/// What a restore does.
package struct RestoreReport: Sendable {
    /// The last transaction of the restored history.
    package var moment = Zxid.zero
    package var timeMilliseconds: Int64 = 0
    /// Of the tree at that moment, before sessions end and numbers move on.
    package var digest: Int64 = 0
    /// Where the servers go on.
    package var zxid = Zxid.zero
    package var record = RestoreRecord()
    package var nodes = 0
    package var endedSessions = 0
    package var removedEphemerals = 0
    /// Nodes that came later and are made, empty, to carry their numbers.
    package var added: [NodePath] = []
    /// Nodes that came later and are not made, because data would have to be invented: their numbers start anew.
    package var notAdded: [NodePath] = []
    /// Nodes that have no sequence numbers left.
    package var exhausted: [NodePath] = []
    /// Counters that move on.
    package var raisedCounters: [NodePath] = []
    /// Nodes that look like counters and go back with all other data.
    package var otherCounters: [NodePath] = []
    /// What ``RestoreOrder/skipsDamage`` has passed over.
    package var damage: [StorageError] = []

    package init() {}
}

/// What a backup has done since it last told.
package struct BackupProgress: Equatable, Sendable {
    package var transactions = 0
    package var snapshots = 0
    /// The moments between the bounds cannot be restored.
    package var gaps: [ClosedRange<Zxid>] = []
    /// What followed the lower bound was never committed, and is dropped.
    package var cuts: [ClosedRange<Zxid>] = []
    /// Damage in the server's files that the backup got past.
    package var damage: [StorageError] = []

    package init() {}
}
