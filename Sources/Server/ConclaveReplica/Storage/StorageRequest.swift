import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// A request to storage, which ``StoragePerformer`` performs.
///
/// Requests run in two ordered queues: one for the log, and one for background jobs (``isBackground``), which never
/// delay writes. No background job runs while the history is truncated, replaced or closed.
package enum StorageRequest: Sendable {
    /// Append the transactions to the log and sync it.
    case append([Proposal])
    case saveAcceptedEpoch(Int64)
    indirect case saveCurrentEpoch(Int64, nextHistory: HistoryRecord? = nil)
    indirect case saveHistory(HistoryRecord)
    /// Record the committed zxid on disk. This request gets no report.
    case noteCommitted(Zxid)
    /// Truncate the history after the zxid, if one is given, and reload the tree from disk.
    case reload(truncatingTo: Zxid?)
    case readHistory(LogReadRequest)
    case snapshot(SnapshotStep, serial: Int)
    /// Perform a step of writing a leader's snapshot, which replaces the local history.
    case receivedSnapshot(SnapshotStep, serial: Int)
    /// Close the current log file and reset the counters for the next snapshot, because a snapshot has begun.
    case rollLog
    /// Remove the old snapshots and logs that are no longer needed.
    case purge
    /// Mark this server's data as incomplete, and move corrupt files aside.
    case beginHealing
    /// Repair the corrupt ranges of the logs with these entries, and reload the tree.
    case fillHoles([LogHole], [Zxid: [UInt8]])
    /// Set this member's files aside and continue with an empty tree.
    case leaveHistory
    /// Find the log entries that another server needs for its repair.
    case findEntries([Zxid])
    /// Close the store. This is the last request.
    case close

    /// Whether the request runs in the background queue. Every such request gets a report.
    package var isBackground: Bool {
        switch self {
        case .readHistory, .snapshot, .purge, .findEntries: true
        case .append, .saveAcceptedEpoch, .saveCurrentEpoch, .reload, .receivedSnapshot, .rollLog, .close,
            .beginHealing, .fillHoles, .leaveHistory, .saveHistory, .noteCommitted:
            false
        }
    }

    /// The estimated file size and the job number, if this request begins a snapshot.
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
    /// - Parameter bytes: the estimated file size. Without that much free space the snapshot is postponed, because a
    ///   failed write would stop the server.
    case begin(zxid: Zxid, bytes: Int)
    case write([UInt8])
    /// Finish the file, which is then read back in parts to verify it.
    /// - Parameter logged: how far the log is durable.
    case seal(digest: (zxid: Zxid, digest: TreeDigest)?, logged: Zxid)
    case check
    /// Finish the file and replace the history on disk with it.
    case install(digest: (zxid: Zxid, digest: TreeDigest)?, keeping: PreservedHistory?)
    /// Discard the unfinished snapshot.
    case abandon
}

/// The result of a ``StorageRequest``.
package enum StorageReport: Sendable {
    /// - Parameter replay: how many transactions a start would have to replay now.
    /// - Parameter space: the space on the log's volume, if it has been measured for this batch.
    case appended(DurableReceipt, isSnapshotDue: Bool, replay: Int, space: DiskSpace? = nil)
    case acceptedEpochSaved(Int64)
    case currentEpochSaved(Int64)
    case historySaved
    /// The tree that was reloaded from disk, with warnings for the log.
    indirect case reloaded(DataTree, [String])
    /// The history cannot be truncated at the requested zxid, and nothing has changed.
    case notCut
    /// The transactions that were read for a learner; `nil` if the logs cannot supply them.
    case historyRead(LinkID, [Proposal]?)
    case snapshot(SnapshotReport, serial: Int)
    case purged([String])
    /// - Parameter aside: the directories into which corrupt files were moved.
    case beganHealing(aside: [String])
    indirect case filledHoles(MemberData, DataTree)
    /// - Parameter keptIn: the folders that keep the old files, if there were any.
    indirect case leftHistory(DataTree, keptIn: String?)
    case foundEntries([RepairMessage.Entry])

    /// Whether this report completes a ``StorageStep``.
    var endsStep: Bool {
        switch self {
        case .appended, .acceptedEpochSaved, .currentEpochSaved, .historySaved, .reloaded, .notCut, .beganHealing,
            .filledHoles, .leftHistory:
            true
        case .historyRead, .snapshot, .purged, .foundEntries: false
        }
    }
}

package enum SnapshotReport: Sendable {
    case begun
    /// A part has been written, and storage is ready for the next.
    case written
    /// The snapshot has not begun. The text says what is lacking, such as disk space.
    case postponed(String)
    /// Verification is not finished, so another `check` step is needed.
    case unchecked
    case finished
    case installed
    case abandoned
}

/// A part of the logs that a learner lacks; see ``LeaderAction/needHistory(_:after:through:isFirst:)``.
package struct LogReadRequest: Sendable {
    package let link: LinkID
    package let after: Zxid
    package let through: Zxid
    package let isFirst: Bool
    /// The estimated size of a snapshot, which is sent instead if the logs are too large.
    package let treeBytes: Int
}
