import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// What storage is to do. ``StoragePerformer`` does it.
///
/// There are two lanes, each with an order of its own: the log, and background jobs (``isBackground``), for which no write waits. No background job is
/// under way while the history is cut, replaced or closed.
package enum StorageRequest: Sendable {
    /// Write and sync.
    case append([Proposal])
    case saveAcceptedEpoch(Int64)
    indirect case saveCurrentEpoch(Int64, nextHistory: HistoryRecord? = nil)
    indirect case saveHistory(HistoryRecord)
    /// Note how far the history is committed. Nobody waits for it.
    case noteCommitted(Zxid)
    /// Cut the history behind a transaction, or nowhere if it is `nil`, and read it again.
    case reload(cuttingTo: Zxid?)
    case readHistory(HistoryQuestion)
    case snapshot(SnapshotStep, serial: Int)
    /// The same for a leader's tree, which takes the place of the own history.
    case receivedSnapshot(SnapshotStep, serial: Int)
    /// A snapshot has begun: end the log file, and count anew.
    case rollLog
    /// Remove files that nobody needs any more.
    case purge
    /// Note that this server is not whole, and set damaged files aside.
    case beginHealing
    /// Mend the logs with these entries, and read everything again.
    case fillHoles([LogHole], [Zxid: [UInt8]])
    /// Look for entries that another server wants.
    case findEntries([Zxid])
    /// Nothing comes after this.
    case close

    /// Every background job is answered with a report.
    package var isBackground: Bool {
        switch self {
        case .readHistory, .snapshot, .purge, .findEntries: true
        case .append, .saveAcceptedEpoch, .saveCurrentEpoch, .reload, .receivedSnapshot, .rollLog, .close,
            .beginHealing, .fillHoles, .saveHistory, .noteCommitted:
            false
        }
    }

    /// For the begin of a snapshot: how long its file will be, about.
    package var neededRoom: (bytes: Int, serial: Int)? {
        switch self {
        case .snapshot(.begin(_, let bytes), let serial), .receivedSnapshot(.begin(_, let bytes), let serial):
            (bytes, serial)
        default: nil
        }
    }
}

/// Steps of writing a snapshot.
package enum SnapshotStep: Sendable {
    /// - Parameter bytes: how long the file will be, about. If there is no room for that the snapshot waits: an error of storage ends the server.
    case begin(zxid: Zxid, bytes: Int)
    case write([UInt8])
    /// Ends the file, which is then read back part by part.
    /// - Parameter logged: how far the log is durable.
    case seal(digest: (zxid: Zxid, digest: TreeDigest)?, logged: Zxid)
    case check
    /// Ends it and puts it in place of the history.
    case install(digest: (zxid: Zxid, digest: TreeDigest)?, keeping: Keeping?)
    /// Gives it up.
    case abandon
}

/// What became of a request.
package enum StorageReport: Sendable {
    /// - Parameter replay: how many transactions a start would have to replay now.
    /// - Parameter space: the space on the log's volume, if it has been measured for this batch.
    case appended(DurableReceipt, isSnapshotDue: Bool, replay: Int, space: DiskSpace? = nil)
    case acceptedEpochSaved(Int64)
    case currentEpochSaved(Int64)
    case historySaved
    /// The tree as the disk has it, with sentences for operators.
    indirect case reloaded(DataTree, [String])
    /// The history cannot be cut there; nothing has changed.
    case notCut
    /// `nil` if the logs do not tell.
    case historyRead(LinkID, [Proposal]?)
    case snapshot(SnapshotReport, serial: Int)
    case purged([String])
    /// - Parameter aside: the folders into which files have gone.
    case beganHealing(aside: [String])
    indirect case filledHoles(MemberData, DataTree)
    case foundEntries([RepairMessage.Entry])

    /// Whether it answers a ``StorageStep``.
    var endsStep: Bool {
        switch self {
        case .appended, .acceptedEpochSaved, .currentEpochSaved, .historySaved, .reloaded, .notCut, .beganHealing,
            .filledHoles:
            true
        case .historyRead, .snapshot, .purged, .foundEntries: false
        }
    }
}

package enum SnapshotReport: Sendable {
    case begun
    /// The next part may come.
    case written
    /// It has not begun, for want of what the text says.
    case postponed(String)
    /// The next part is to be read back.
    case unchecked
    case finished
    case installed
    case abandoned
}

/// A part of the logs that a learner lacks; see ``LeaderAction/needHistory(_:after:through:isFirst:)``.
package struct HistoryQuestion: Sendable {
    package let link: LinkID
    package let after: Zxid
    package let through: Zxid
    package let isFirst: Bool
    /// What a snapshot would take instead.
    package let treeBytes: Int
}
