import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// Writes snapshots in small parts, so that the event loop never stalls. Each part goes to the disk and to any learners
/// that need the whole tree.
///
/// ```
/// begin ─▶ part ─▶ part ─▶ … ─▶ the log has it all? ─▶ seal ─▶ check ─▶ check ─▶ … ─▶ finished
///                                                └─ of a leader's tree ─▶ install ─▶ the history is replaced
/// ```
struct Snapshotter: Sendable {
    /// The result of one step of a snapshot.
    enum Progress {
        case moved
        /// A snapshot has begun for these learners. It is exact at the zxid, and later transactions must be sent after
        /// it.
        case began([LinkID], Zxid)
        case sent([LinkID])
    }

    private struct Job: Sendable {
        let plan: SnapshotPlan
        /// The unwritten remainder of the session and ACL tables, which precede the nodes.
        var tables: ArraySlice<UInt8>
        /// The learners that receive the snapshot, and whether their connections have taken the last part.
        var readers: [(link: LinkID, hasDrained: Bool)]
        var isComplete = false
        /// Whether the snapshot is written to disk. If the disk has no room, it goes only to learners.
        var isKept = true
        /// Whether a storage request for this snapshot is outstanding.
        var isStorageBusy = true
    }

    var isDue: Bool
    var logSize: LogSizeLimit
    /// Whether the next or current snapshot replaces the whole history on disk.
    private(set) var replacesHistory = false
    /// The time before which no snapshot is retried after the disk had no room.
    private(set) var notBefore = Instant.start
    private let rules: StorageRules
    /// A new snapshot is worthwhile once the last snapshot and the log after it exceed this percentage of the tree's
    /// size. The value varies by server id, so that servers do not all snapshot at once.
    private let worthPercent: Int
    private var job: Job?
    /// The current job's number, which distinguishes its storage reports from those of abandoned jobs.
    private var serial = 0
    /// The learners that wait for the next snapshot to begin.
    private var waiters: [LinkID] = []
    /// The work for a restart: the transactions to replay, and the sizes of the last snapshot and of the log after it.
    private var transactionsToReplay: Int
    private var snapshotBytes: Int
    private var logBytes = 0

    init(_ rules: StorageRules, of server: ServerID, replayed: Int, treeBytes: Int) {
        self.rules = rules
        worthPercent = 140 + 5 * Int(server.rawValue.magnitude % 5)
        logSize = LogSizeLimit(rules)
        (transactionsToReplay, snapshotBytes) = (replayed, treeBytes)
        // Write a snapshot after any replay, because tools and backups treat the newest snapshot as the server's state.
        isDue = replayed > 0
    }

    var isRunning: Bool { job != nil }
    /// Whether a restart would replay so many transactions that a snapshot at shutdown is worthwhile.
    var isDueAtShutdown: Bool { transactionsToReplay > rules.replayLimit }

    func isWanted(now: Instant) -> Bool { !waiters.isEmpty || isDue && now >= notBefore }

    // MARK: Triggers

    mutating func logged(bytes: Int) { logBytes += bytes }

    /// Decides after a log sync whether a snapshot is due. A tree that only grows gains little from one, because its
    /// log is hardly larger than the snapshot would be.
    mutating func synced(replay: Int, isDue: Bool, treeBytes: Int) {
        transactionsToReplay = replay
        guard job == nil, isDue || logBytes > logSize.bytes(treeBytes: treeBytes) else { return }
        if isDue && !rules.snapshotsInProportion || snapshotBytes + logBytes > treeBytes / 100 * worthPercent {
            self.isDue = true
        }
    }

    mutating func replaceHistory(now: Instant) { (replacesHistory, notBefore) = (true, now) }

    mutating func send(to link: LinkID) { waiters.append(link) }

    /// Records that a learner's connection has drained.
    mutating func drained(_ link: LinkID) {
        if let index = job?.readers.firstIndex(where: { $0.link == link }) { job?.readers[index].hasDrained = true }
    }

    mutating func forget(_ link: LinkID) {
        waiters.removeAll { $0 == link }
        job?.readers.removeAll { $0.link == link }
    }

    // MARK: Steps

    mutating func begin(_ tree: inout DataTree, _ storage: inout StorageScheduler) -> Progress {
        let plan = tree.beginSnapshot()
        let tables = SnapshotEncoder.tables(plan)
        (serial, isDue, transactionsToReplay, snapshotBytes, logBytes) = (serial + 1, false, 0, tree.snapshotBytes, 0)
        job = Job(plan: plan, tables: tables[...], readers: waiters.map { ($0, true) })
        request(.begin(zxid: plan.zxid, bytes: tables.count + snapshotBytes), &storage)
        return .began(exchange(&waiters, with: []), plan.zxid)
    }

    /// Goes on with the snapshot that is being made; `nil` if that has to wait.
    mutating func advance(
        _ tree: inout DataTree, _ log: ReplicatedLog, keeping: PreservedHistory?, _ storage: inout StorageScheduler,
        _ actions: inout [ReplicaAction]
    ) -> Progress? {
        guard job?.isStorageBusy == false, let job else { return nil }
        if job.isComplete {
            // The snapshot may contain committed transactions that the local log has not synced yet, so wait for the
            // log.
            guard replacesHistory || log.isDurable(job.plan.zxid) else { return nil }
            let digest = job.plan.digest.map { (zxid: job.plan.digestZxid, digest: $0) }
            request(
                replacesHistory
                    ? .install(digest: digest, keeping: keeping) : .seal(digest: digest, logged: log.syncedThrough),
                &storage)
            return .moved
        }
        guard job.isKept || !job.readers.isEmpty else {
            cancel(&tree)
            return .moved
        }
        // Queue one part at a time, because only a drained connection shows the leader that a learner makes progress.
        guard job.readers.allSatisfy(\.hasDrained) else { return nil }
        let (bytes, hasMore) = nextPart(&tree)
        let links = job.readers.map(\.link)
        actions += links.map { .link(.stream($0, bytes)) }
        self.job?.readers = hasMore ? job.readers.map { ($0.link, false) } : []
        self.job?.isComplete = !hasMore
        if job.isKept { request(.write(bytes), &storage) } else if !hasMore { cancel(&tree) }
        guard !hasMore else { return .moved }
        actions += links.map { .link(.stream($0, SnapshotEncoder.streamEnd)) }
        return .sent(links)
    }

    /// Handles storage's report on a snapshot step. Returns whether the snapshot has now replaced the history on disk.
    mutating func stored(
        _ report: SnapshotReport, serial: Int, now: Instant, _ tree: inout DataTree, _ storage: inout StorageScheduler,
        _ actions: inout [ReplicaAction]
    ) -> Bool {
        if !replacesHistory { storage.snapshotJobDone() }
        guard job != nil, serial == self.serial else { return false }
        job?.isStorageBusy = false
        switch report {
        case .begun: if !replacesHistory { storage.request(.rollLog) }
        case .written, .abandoned: break
        case .unchecked: request(.check, &storage)
        case .postponed(let missing):
            let wait = replacesHistory ? rules.urgentRetryMilliseconds : rules.retryMilliseconds
            actions.log(
                .warning, "postponed a snapshot, and will try again in \(wait / 1000) s: \(missing)"
            )
            notBefore = now.advanced(byMilliseconds: wait)
            job?.isKept = false
            if replacesHistory { cancel(&tree) } else { isDue = true }
            // At shutdown the replacement can be dropped, because the old history is intact and the server catches up
            // again after a restart.
            if storage.isStopping, exchange(&replacesHistory, with: false) { storage.dropSteps() }
        case .finished:
            job = nil
            storage.snapshotFinished()
        case .installed:
            (job, replacesHistory) = (nil, false)
            storage.stepDone()
            return true
        }
        return false
    }

    /// Abandons the snapshot in progress, because its tree is being replaced.
    mutating func abandon(_ storage: inout StorageScheduler) {
        if job.take() != nil { storage.request(.snapshot(.abandon, serial: serial)) }
    }

    private mutating func request(_ step: SnapshotStep, _ storage: inout StorageScheduler) {
        job?.isStorageBusy = true
        storage.request(replacesHistory ? .receivedSnapshot(step, serial: serial) : .snapshot(step, serial: serial))
    }

    /// Encodes the next part. The session and ACL tables come first, and are sliced too because they can be as large as
    /// the nodes.
    private mutating func nextPart(_ tree: inout DataTree) -> (bytes: [UInt8], hasMore: Bool) {
        guard let tables = job?.tables, !tables.isEmpty else {
            var writer = ByteWriter(capacity: rules.sliceBytes + 4096)
            let hasMore = tree.nextSnapshotNodes(limitBytes: rules.sliceBytes) {
                SnapshotEncoder.write($0, into: &writer)
            }
            return (writer.bytes, hasMore)
        }
        let rest = tables.dropFirst(rules.sliceBytes)
        // Use a new empty array, because an empty slice would retain the whole buffer.
        job?.tables = rest.isEmpty ? [] : rest
        return (Array(tables.prefix(rules.sliceBytes)), true)
    }

    /// Ends a snapshot that is not being written to disk.
    private mutating func cancel(_ tree: inout DataTree) {
        job = nil
        tree.cancelSnapshot()
    }
}

extension DataTree {
    /// The approximate size of the nodes in a snapshot. Each node takes 84 bytes besides its path and data.
    var snapshotBytes: Int { approximateDataSize + nodeCount * 84 }
}
