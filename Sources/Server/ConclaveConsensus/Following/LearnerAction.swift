import ConclaveCore
import ConclaveStorage

/// An action that ``LearnerMachine`` asks its caller to perform, in order.
///
/// Storage actions (`truncate`, `writeSnapshot`, `append`, saving epochs) run one after another. Sends need not wait
/// for them, because a send that depends on storage is emitted only after storage has reported completion.
package enum LearnerAction: Equatable, Sendable {
    // MARK: Connection

    /// Dial the leader; ``LearnerMachine/connected(now:)`` or ``LearnerMachine/connectFailed(reason:now:)`` follows.
    case connect
    /// Send these bytes, which are complete packets, to the leader.
    case send([UInt8])
    /// Send the leader a pulse on the election port. ``LearnerMachine/leaderPulsed(timeoutMilliseconds:now:)`` follows
    /// if it replies.
    case askForPulse

    // MARK: Epochs

    /// Write the promised epoch to disk, then call ``LearnerMachine/savedAcceptedEpoch(now:)``.
    case saveAcceptedEpoch(Int64)
    /// Write the current epoch to disk, then call ``LearnerMachine/savedCurrentEpoch(now:)``. The history that the
    /// leader sent has been synced already.
    case saveCurrentEpoch(Int64)

    /// Store the cluster id and its status before any later write.
    case saveClaim(HistoryClaim)

    // MARK: Replacing the local history with the leader's

    /// The next truncation or snapshot discards local transactions. Preserve them in separate files.
    case keep(Divergence)
    /// Truncate the log after this zxid, reload the tree from disk, and call ``LearnerMachine/truncated(now:)``. If the
    /// files cannot reproduce that state, change nothing and call ``LearnerMachine/truncationFailed(now:)``.
    case truncate(to: Zxid)
    /// Empty the tree; a snapshot follows.
    case beginSnapshot
    /// Load the next batch of snapshot records into the tree.
    case loadSnapshot(SnapshotBatch)
    /// The snapshot is complete up to `zxid`. It may also contain parts of later transactions; see
    /// ``digestsHold(after:)``.
    case endSnapshot(zxid: Zxid)
    /// Apply to the tree, without logging: the log still has the old history.
    case apply(Proposal)
    /// Replace the history on disk with a snapshot of the tree, then call ``LearnerMachine/snapshotWritten(now:)``.
    case writeSnapshot
    /// Check digests only after this zxid, because the snapshot may be fuzzy and contain parts of the transactions up
    /// to it. This action occurs at most once per snapshot.
    case digestsHold(after: Zxid)

    // MARK: History

    /// Append the proposal to the log and keep it until it is committed. Report the sync with
    /// ``LearnerMachine/synced(_:now:)``.
    case append(Proposal)
    /// Apply everything appended up to here, synced or not.
    case commit(through: Zxid)

    // MARK: Configuration

    /// The next ``commit(through:)`` ends with a reconfiguration, after which `leader` leads.
    case activates(leader: ServerID)

    /// Record a proposed configuration, which takes effect if its transaction commits. It is stored in the
    /// `.dynamic.next` file.
    case announced(EnsembleConfiguration)
    /// Use this configuration from now on.
    case adopt(EnsembleConfiguration)

    // MARK: Service

    /// The tree has the leader's state: serve clients, who may now use ``LearnerMachine/forward(_:identities:)``.
    case startServing(epoch: Int64)
    /// The leader has sent a PING. Report the recently active sessions with ``LearnerMachine/answerPing(_:)``.
    case pingReceived
    /// No PING has arrived for a while. Send a heartbeat with ``LearnerMachine/sendHeartbeat(_:)``.
    case heartbeatDue
    /// The oldest forwarded sync is complete. Earlier actions have committed everything that the leader had committed
    /// when the sync was forwarded.
    case syncAnswered
    /// The leader's reply to ``LearnerMachine/revalidate(_:timeoutMilliseconds:purpose:)``, which says whether the
    /// session is alive.
    case revalidated(SessionID, Bool)
    /// A client has reconnected. Close its session's connections and record the count before the next PING is answered.
    case moved(SessionMove)

    // MARK: End

    /// Assign a new id to the local history, which has none and is unrelated to the leader's. The role ends next.
    case nameHistory
    /// The leader has a different cluster id. The role ends next.
    case otherHistory(ClusterID)
    /// A reconfiguration has designated the next leader. Follow it without an election, or lead if it is this server.
    /// The role ends next.
    case designated(ServerID)
    /// Close the connection and redial the same leader with a new machine that requests a snapshot. This is the last
    /// action.
    case startOver(wantsSnapshotIn: Int64)
    /// Close the connection, stop serving and start an election. This is the last action.
    ///
    /// Storage work in progress must finish first. Uncommitted transactions in the log count as part of this server's
    /// history in the election.
    /// - Parameter memoryIsStale: whether the tree differs from the disk and must be reloaded.
    case lookAgain(reason: String, memoryIsStale: Bool)
    case log(ServerEvent)
}
