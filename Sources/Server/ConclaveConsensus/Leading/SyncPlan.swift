import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// How a learner catches up with its leader.
package enum SyncPlan: Equatable, Sendable {
    /// The learner's history is a prefix of the leader's. Send DIFF, then the in-memory log from this offset.
    case difference(from: Int)
    /// The learner has transactions that the leader lacks. Send TRUNC to the last common zxid, then the in-memory log
    /// from this offset.
    case truncate(to: Zxid, from: Int)
    /// The in-memory log does not reach back far enough. Try to send the logs on disk up to `through`, then the
    /// in-memory log.
    case history(through: Zxid)
    case snapshot

    /// Chooses the plan for a learner.
    ///
    /// - Parameters:
    ///   - learner: the newest transaction in the learner's log.
    ///   - lastProcessed: the newest transaction that the leader has applied, or the start of its epoch if that has
    ///     none yet.
    /// - Source: QuorumProtocol.md, section 7.2. Unlike there, a learner whose last zxid directly precedes the
    ///   in-memory log is also served from memory.
    package init(learner: Zxid, lastProcessed: Zxid, log: CommittedLog, options: EnsembleOptions) {
        let isBeginOfEpoch = learner.counter == 0
        if options.forceSnapshotSync || learner < .zero {
            self = .snapshot
        } else if learner == lastProcessed {
            self = .difference(from: log.count)
        } else if learner > log.last && !isBeginOfEpoch {
            // A log cannot be truncated to the start of an epoch, which has no transaction, so that case needs a
            // snapshot.
            self = log.last.counter == 0 && log.last > .zero ? .snapshot : .truncate(to: log.last, from: log.count)
        } else if learner >= log.floor && learner <= log.last {
            self = Self.fromMemory(learner, log)
        } else if learner < log.floor && options.allowsHistorySync {
            self = .history(through: log.floor)
        } else {
            self = .snapshot
        }
    }

    /// Whether the plan sends single transactions that the learner lacks.
    func sendsTransactions(of log: CommittedLog) -> Bool {
        switch self {
        case .difference(let offset), .truncate(_, let offset): offset < log.count
        case .history: true
        case .snapshot: false
        }
    }

    /// Chooses the plan for a learner whose last zxid is within the range of the in-memory log.
    private static func fromMemory(_ learner: Zxid, _ log: CommittedLog) -> SyncPlan {
        let next = log.offset(behind: learner)
        let previous = next == 0 ? log.floor : log[next - 1].zxid
        return opening(
            learner: learner, previous: previous, next: next < log.count ? log[next].zxid : nil, offset: next)
    }

    /// Chooses DIFF, TRUNC or SNAP from the leader's transactions around the learner's last zxid.
    ///
    /// - Parameters:
    ///   - previous: the leader's newest zxid at or before the learner's.
    ///   - next: the leader's first zxid after the learner's.
    package static func opening(learner: Zxid, previous: Zxid, next: Zxid?, offset: Int) -> SyncPlan {
        // A learner at the start of an epoch (counter 0) has all earlier transactions.
        if previous == learner || learner.counter == 0 { return .difference(from: offset) }
        // Truncation is correct only if both logs are identical up to that point, which is guaranteed only within one
        // epoch.
        guard let next, next.epoch == learner.epoch else { return .snapshot }
        return .truncate(to: previous, from: offset)
    }
}

extension EnsembleOptions {
    /// Whether learners may catch up from the logs on disk.
    package var allowsHistorySync: Bool { snapshotSizeFactor >= 0 }

    /// Whether the logs are small enough, relative to the newest snapshot, to be sent instead of it. As in Apache
    /// ZooKeeper, `logBytes` includes preallocated space.
    package func allowsHistorySync(logBytes: Int64, snapshotBytes: Int64) -> Bool {
        guard allowsHistorySync else { return false }
        let factor = snapshotSizeFactor > 1 ? EnsembleOptions.defaultSnapshotSizeFactor : snapshotSizeFactor
        return factor == 0 || Double(logBytes) <= factor * Double(snapshotBytes)
    }
}
