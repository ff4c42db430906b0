import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// A change to the history on disk. Steps are performed in the order in which they were queued.
package enum StorageStep: Sendable {
    case append(Proposal)
    case saveAcceptedEpoch(Int64)
    indirect case saveCurrentEpoch(Int64, nextHistory: HistoryRecord? = nil)
    indirect case saveHistory(HistoryRecord)
    /// Truncate the history after the zxid, if one is given, and reload the tree.
    case reload(truncatingTo: Zxid?)
    /// Replace the history on disk with a snapshot of the tree in memory.
    case replaceHistory
    case beginHealing
    case fillHoles([LogHole], [Zxid: [UInt8]])
    case leaveHistory

    fileprivate var changesHistory: Bool {
        switch self {
        case .reload, .replaceHistory, .beginHealing, .fillHoles, .leaveHistory: true
        case .append, .saveAcceptedEpoch, .saveCurrentEpoch, .saveHistory: false
        }
    }
}

/// Schedules a server's disk work.
///
/// Steps run one at a time, and consecutive transactions share one sync (group commit). Background jobs run
/// concurrently with steps, one of each kind at a time, and never while the history is truncated, replaced or closed.
struct StorageScheduler: Sendable {
    let rules: StorageRules
    /// The transactions that are not synced yet.
    private(set) var backlog = DiskBacklog()
    /// When the current write of log entries or metadata began; `nil` if storage is idle or busy with a long step such
    /// as a reload.
    private(set) var writesSince: Instant?
    /// How long the slowest of the recent writes took. It fades by a sixteenth with each faster write, and by half for
    /// every five seconds that the disk was idle before that write.
    private(set) var slowestSyncMilliseconds: Int64 = 0
    private var measuredAt = Instant.start
    private(set) var isStopping = false
    private(set) var isClosed = false

    /// The queued transactions, and the other queued steps, each with the number of transactions that precede it.
    private var proposals = RingBuffer<Proposal>()
    private var steps = RingBuffer<(after: Int, step: StorageStep)>()
    private var dispatchedProposals = 0
    /// The batch being written, and a spare array. The buffer is reused if storage has released it by the time it
    /// reports.
    private var batches: (given: [Proposal], spare: [Proposal]) = ([], [])
    private var isBusy = false
    /// The number of unfinished steps that reload or replace the history. `isChanging` says whether the running step is
    /// one of them.
    private var changes = 0
    private var isChanging = false
    private var requests: [StorageRequest] = []

    /// The number of background jobs that have been requested and have not reported yet.
    private var backgroundJobs = 0
    private var nextPurge: Instant
    private var purge = (isDue: false, isRunning: false)
    /// The queued log reads for learners. They run one at a time, because any number of learners, even unlisted ones,
    /// could otherwise monopolise the disk.
    private var logReads: [LogReadRequest] = []
    private var isReadingHistory = false
    /// Other servers' requests for log entries to repair with, at most one per server. Storage works on the first.
    private var searches: [(server: ServerID, zxids: [Zxid])] = []
    private var isSearching = false

    init(_ rules: StorageRules, now: Instant) {
        self.rules = rules
        nextPurge = now
    }

    /// Whether all steps are finished.
    var isIdle: Bool { !isBusy && waitingCount == 0 }
    /// Whether all steps and all background jobs are finished.
    var isAtRest: Bool { isIdle && backgroundJobs == 0 }
    /// Whether a step that reloads or replaces the history is pending, so that the last zxid is not known yet.
    var changesHistory: Bool { changes > 0 }
    var isAboutToChangeHistory: Bool {
        changes > 0 && proposalsInFront == 0 && steps.first?.step.changesHistory == true
    }
    var waitingCount: Int { proposals.count + steps.count }

    private var proposalsInFront: Int { steps.isEmpty ? proposals.count : steps[0].after - dispatchedProposals }

    /// A step that storage was not given yet; the index must be below ``waitingCount``.
    func waitingStep(_ index: Int) -> StorageStep {
        var others = 0
        while others < steps.count, case let place = steps[others].after - dispatchedProposals + others, place <= index
        {
            if place == index { return steps[others].step }
            others += 1
        }
        return .append(proposals[index - others])
    }

    // MARK: Steps

    mutating func append(_ proposal: Proposal, now: Instant) {
        backlog.append(proposal, now: now)
        proposals.append(proposal)
    }

    /// Queues a step other than a transaction.
    mutating func add(_ step: StorageStep) {
        if step.changesHistory { changes += 1 }
        let place = dispatchedProposals + proposals.count
        // Each record is complete, so of two in a row only the later one needs its syncs.
        if case .saveHistory = step, case (place, .saveHistory)? = steps.last { _ = steps.popLast() }
        steps.append((place, step))
    }

    /// What ``dispatch(now:)`` has begun.
    enum Dispatched { case request, replacement }

    /// Starts the next step if storage is ready. If the result is `.replacement`, the caller must have the
    /// ``Snapshotter`` perform it.
    mutating func dispatch(now: Instant) -> Dispatched? {
        guard !isBusy, waitingCount > 0 else { return nil }
        let changesHistory = isAboutToChangeHistory
        guard !changesHistory || backgroundJobs == 0 else { return nil }
        (isBusy, isChanging, writesSince) = (true, changesHistory, changesHistory ? nil : now)
        switch proposalsInFront > 0 ? nil : steps.popFirst()?.step {
        case nil: request(.append(takeBatch()))
        case .append(let proposal): preconditionFailure("transaction \(proposal.zxid) was added as a step")
        case .saveAcceptedEpoch(let epoch): request(.saveAcceptedEpoch(epoch))
        case .saveCurrentEpoch(let epoch, let next): request(.saveCurrentEpoch(epoch, nextHistory: next))
        case .saveHistory(let record): request(.saveHistory(record))
        case .reload(let zxid): request(.reload(truncatingTo: zxid))
        case .beginHealing: request(.beginHealing)
        case .fillHoles(let holes, let entries): request(.fillHoles(holes, entries))
        case .leaveHistory: request(.leaveHistory)
        case .replaceHistory: return .replacement
        }
        return .request
    }

    /// Removes the next batch of transactions. The batch exceeds the usual limit if the backlog is so large that a slow
    /// disk would otherwise never catch up.
    private mutating func takeBatch() -> [Proposal] {
        let count = min(proposalsInFront, max(rules.batchLimit, waitingCount / 8))
        var batch = exchange(&batches.spare, with: [])
        while batch.count < count, let proposal = proposals.popFirst() { batch.append(proposal) }
        dispatchedProposals += count
        batches.given = batch
        return batch
    }

    /// Storage has done the step that it was given.
    /// - Parameter now: `nil` if the duration of the step says nothing about the disk.
    mutating func stepDone(now: Instant? = nil) {
        if let now, let writesSince {
            let faded =
                (slowestSyncMilliseconds * 15 / 16) >> max(0, writesSince.milliseconds(since: measuredAt) / 5_000)
            slowestSyncMilliseconds = max(now.milliseconds(since: writesSince), faded)
            if slowestSyncMilliseconds > 0 { measuredAt = now }
        }
        if isChanging { changes -= 1 }
        (isChanging, isBusy, writesSince) = (false, false, nil)
        guard !batches.given.isEmpty else { return }
        batches.spare = exchange(&batches.given, with: [])
        batches.spare.removeAll(keepingCapacity: true)
    }

    mutating func synced(through zxid: Zxid) { backlog.synced(through: zxid) }

    /// Abandons the running step and all queued steps.
    mutating func dropSteps() {
        stepDone()
        (proposals, steps, changes) = (RingBuffer(), RingBuffer(), 0)
    }

    // MARK: Background jobs

    /// Issues a request immediately, bypassing the queue of steps.
    mutating func request(_ request: StorageRequest) {
        if request.isBackground { backgroundJobs += 1 }
        requests.append(request)
    }

    mutating func takeRequests(into taken: inout [StorageRequest]) { requests.move(to: &taken) }

    mutating func snapshotJobDone() { backgroundJobs -= 1 }

    mutating func readHistory(_ question: LogReadRequest) {
        logReads.append(question)
        readNextHistory()
    }

    mutating func historyRead() {
        (backgroundJobs, isReadingHistory) = (backgroundJobs - 1, false)
        readNextHistory()
    }

    /// Drops the queued log reads for one learner, or for all learners if `link` is `nil`.
    mutating func cancelLogReads(of link: LinkID?) {
        logReads.removeAll { link == nil || $0.link == link }
    }

    private mutating func readNextHistory() {
        guard !isReadingHistory, !logReads.isEmpty else { return }
        isReadingHistory = true
        request(.readHistory(logReads.removeFirst()))
    }

    mutating func search(_ zxids: [Zxid], for server: ServerID) {
        if !searches.contains(where: { $0.server == server }) { searches.append((server, zxids)) }
    }

    /// Completes the current search for log entries, and returns the server that requested it.
    mutating func searched() -> ServerID {
        (backgroundJobs, isSearching) = (backgroundJobs - 1, false)
        return searches.removeFirst().server
    }

    var isPurgeDue: Bool { purge.isDue }
    var nextDeadline: Instant { rules.purgeMilliseconds > 0 && !isStopping ? nextPurge : .distantFuture }

    mutating func tick(now: Instant) {
        if now >= nextDeadline {
            (nextPurge, purge.isDue) = (now.advanced(byMilliseconds: rules.purgeMilliseconds), true)
        }
    }

    mutating func snapshotFinished() { if rules.purgesAfterSnapshots { purge.isDue = true } }

    mutating func purged() { (backgroundJobs, purge.isRunning) = (backgroundJobs - 1, false) }

    /// - Parameter mayPurge: `false` while old files may still be needed.
    mutating func startBackgroundJobs(mayPurge: Bool) {
        guard !isStopping, !changesHistory else { return }
        if mayPurge, purge.isDue, !purge.isRunning {
            purge = (isDue: false, isRunning: true)
            request(.purge)
        }
        if !searches.isEmpty, !exchange(&isSearching, with: true) { request(.findEntries(searches[0].zxids)) }
    }

    // MARK: Shutdown

    mutating func stop() { isStopping = true }

    /// Asks storage to close. No request may follow.
    mutating func close() {
        isClosed = true
        request(.close)
    }
}
