import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// What is to become of the own history, in the order in which it was decided.
package enum StorageStep: Sendable {
    case append(Proposal)
    case saveAcceptedEpoch(Int64)
    indirect case saveCurrentEpoch(Int64, nextHistory: HistoryRecord? = nil)
    indirect case saveHistory(HistoryRecord)
    /// Cut it after a transaction, if one is given, and read it again.
    case reload(cuttingTo: Zxid?)
    /// The tree takes its place, as a snapshot.
    case replaceHistory
    case beginHealing
    case fillHoles([LogHole], [Zxid: [UInt8]])

    fileprivate var changesHistory: Bool {
        switch self {
        case .reload, .replaceHistory, .beginHealing, .fillHoles: true
        case .append, .saveAcceptedEpoch, .saveCurrentEpoch, .saveHistory: false
        }
    }
}

/// Decides what the disk does when.
///
/// Steps go one at a time, and consecutive transactions together, so that one sync serves them all (group commit). Background jobs
/// run beside them, one of each kind at a time, and never while the history is cut, replaced or closed.
struct StorageScheduler: Sendable {
    let rules: StorageRules
    /// The transactions that are not synced yet.
    private(set) var backlog = DiskBacklog()
    /// When storage was given the short write that it is busy with; `nil` if there is none.
    private(set) var writesSince: Instant?
    /// How long the slowest of the recent writes took. It fades by a sixteenth with each faster write, and by half for
    /// every five seconds that the disk was idle before that write.
    private(set) var slowestSyncMilliseconds: Int64 = 0
    private var measuredAt = Instant.start
    private(set) var isStopping = false
    private(set) var isClosed = false

    /// What storage was not given yet: transactions, and the other steps with the number of transactions before each.
    private var proposals = RingBuffer<Proposal>()
    private var steps = RingBuffer<(after: Int, step: StorageStep)>()
    private var dispatchedProposals = 0
    /// The batch that storage is writing. Its memory serves the next, if storage has let go of it when it reports.
    private var batches: (given: [Proposal], spare: [Proposal]) = ([], [])
    private var isBusy = false
    /// How many steps change the history, and whether the one under way is among them.
    private var changes = 0
    private var isChanging = false
    private var requests: [StorageRequest] = []

    /// Asked for and not reported.
    private var backgroundJobs = 0
    private var nextPurge: Instant
    private var purge = (isDue: false, isRunning: false)
    /// There may be any number of learners, strangers included, and the disk has others to serve.
    private var historyQuestions: [HistoryQuestion] = []
    private var isReadingHistory = false
    /// Entries that other servers want for their repair, one question each; storage works on the first.
    private var searches: [(server: ServerID, zxids: [Zxid])] = []
    private var isSearching = false

    init(_ rules: StorageRules, now: Instant) {
        self.rules = rules
        nextPurge = now
    }

    /// All steps are done.
    var isIdle: Bool { !isBusy && waitingCount == 0 }
    /// Background jobs too.
    var isAtRest: Bool { isIdle && backgroundJobs == 0 }
    /// How the history ends is not known before storage has done what it was asked for.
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

    /// Any step but a transaction.
    mutating func add(_ step: StorageStep) {
        if step.changesHistory { changes += 1 }
        let place = dispatchedProposals + proposals.count
        // Each record is complete, so of two in a row only the later one needs its syncs.
        if case .saveHistory = step, case (place, .saveHistory)? = steps.last { _ = steps.popLast() }
        steps.append((place, step))
    }

    /// What ``dispatch(now:)`` has begun.
    enum Dispatched { case request, replacement }

    /// Gives storage the next step, if it may have one. A replacement of the history is for the ``Snapshotter`` to carry out.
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
        case .reload(let zxid): request(.reload(cuttingTo: zxid))
        case .beginHealing: request(.beginHealing)
        case .fillHoles(let holes, let entries): request(.fillHoles(holes, entries))
        case .replaceHistory: return .replacement
        }
        return .request
    }

    /// More than the limit if so many have piled up that a slow disk would never catch up.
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

    /// Gives up the step under way and all after it.
    mutating func dropSteps() {
        stepDone()
        (proposals, steps, changes) = (RingBuffer(), RingBuffer(), 0)
    }

    // MARK: Beside the steps

    /// Asks for something at once.
    mutating func request(_ request: StorageRequest) {
        if request.isBackground { backgroundJobs += 1 }
        requests.append(request)
    }

    mutating func takeRequests(into taken: inout [StorageRequest]) { requests.move(to: &taken) }

    mutating func snapshotJobDone() { backgroundJobs -= 1 }

    mutating func readHistory(_ question: HistoryQuestion) {
        historyQuestions.append(question)
        readNextHistory()
    }

    mutating func historyRead() {
        (backgroundJobs, isReadingHistory) = (backgroundJobs - 1, false)
        readNextHistory()
    }

    /// - Parameter link: `nil` for all.
    mutating func forgetHistoryQuestions(of link: LinkID?) {
        historyQuestions.removeAll { link == nil || $0.link == link }
    }

    private mutating func readNextHistory() {
        guard !isReadingHistory, !historyQuestions.isEmpty else { return }
        isReadingHistory = true
        request(.readHistory(historyQuestions.removeFirst()))
    }

    mutating func search(_ zxids: [Zxid], for server: ServerID) {
        if !searches.contains(where: { $0.server == server }) { searches.append((server, zxids)) }
    }

    /// - Returns: who has asked.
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

    /// - Parameter mayPurge: whether nobody needs old files at the moment.
    mutating func startBackgroundJobs(mayPurge: Bool) {
        guard !isStopping, !changesHistory else { return }
        if mayPurge, purge.isDue, !purge.isRunning {
            purge = (isDue: false, isRunning: true)
            request(.purge)
        }
        if !searches.isEmpty, !exchange(&isSearching, with: true) { request(.findEntries(searches[0].zxids)) }
    }

    // MARK: The end

    mutating func stop() { isStopping = true }

    /// The last request.
    mutating func close() {
        isClosed = true
        request(.close)
    }
}
