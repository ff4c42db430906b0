import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// Makes snapshots in parts that stall nobody: for the disk, and at the same time for learners that need the whole tree.
///
/// ```
/// begin ─▶ part ─▶ part ─▶ … ─▶ the log has it all? ─▶ seal ─▶ check ─▶ check ─▶ … ─▶ finished
///                                                └─ of a leader's tree ─▶ install ─▶ the history is replaced
/// ```
struct Snapshotter: Sendable {
    /// What a step has brought about.
    enum Progress {
        case moved
        /// What these learners are sent is exact at that zxid: what comes later waits for it.
        case began([LinkID], Zxid)
        case sent([LinkID])
    }

    private struct Job: Sendable {
        let plan: SnapshotPlan
        /// What comes in front of the nodes, as far as it has not been written.
        var tables: ArraySlice<UInt8>
        /// Learners, and what each was sent and has not taken.
        var readers: [(link: LinkID, unsentBytes: Int)]
        var isComplete = false
        /// `false` if the disk has no room for it: then it goes to learners alone.
        var isKept = true
        /// Storage owes a report.
        var isStorageBusy = true
    }

    var isDue: Bool
    var logSize: LogSizeLimit
    /// The next snapshot, or the one being made, takes the place of the history.
    private(set) var replacesHistory = false
    /// Until when snapshots wait for room on the disk.
    private(set) var notBefore = Instant.start
    private let rules: StorageRules
    /// A start must read this much of a new snapshot's size before one is worth it. Servers differ in that, so that they do not
    /// write theirs at the same time.
    private let worthPercent: Int
    private var job: Job?
    /// Tells reports about this job from those about others, which were given up.
    private var serial = 0
    /// Learners that wait for one to begin.
    private var waiters: [LinkID] = []
    /// What the next start would have to replay, and to read: the last snapshot and the log after it.
    private var transactionsToReplay: Int
    private var snapshotBytes: Int
    private var logBytes = 0

    init(_ rules: StorageRules, of server: ServerID, replayed: Int, treeBytes: Int) {
        self.rules = rules
        worthPercent = 140 + 5 * Int(server.rawValue.magnitude % 5)
        logSize = LogSizeLimit(rules)
        (transactionsToReplay, snapshotBytes) = (replayed, treeBytes)
        // Tools and backups take the newest snapshot for what the server holds.
        isDue = replayed > 0
    }

    var isRunning: Bool { job != nil }
    /// Whether a server that ends writes one first.
    var isWorthItAtTheEnd: Bool { transactionsToReplay > rules.replayLimit }

    func isWanted(now: Instant) -> Bool { !waiters.isEmpty || isDue && now >= notBefore }

    // MARK: Causes

    mutating func logged(bytes: Int) { logBytes += bytes }

    /// The log of a tree that only grows is hardly longer than its snapshot would be.
    mutating func synced(replay: Int, isDue: Bool, treeBytes: Int) {
        transactionsToReplay = replay
        guard job == nil, isDue || logBytes > logSize.bytes(treeBytes: treeBytes) else { return }
        if isDue && !rules.snapshotsInProportion || snapshotBytes + logBytes > treeBytes / 100 * worthPercent {
            self.isDue = true
        }
    }

    mutating func replaceHistory(now: Instant) { (replacesHistory, notBefore) = (true, now) }

    mutating func send(to link: LinkID) { waiters.append(link) }

    /// A learner has taken what it was sent.
    mutating func drained(_ link: LinkID) {
        if let index = job?.readers.firstIndex(where: { $0.link == link }) { job?.readers[index].unsentBytes = 0 }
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
        job = Job(plan: plan, tables: tables[...], readers: waiters.map { ($0, 0) })
        request(.begin(zxid: plan.zxid, bytes: tables.count + snapshotBytes), &storage)
        return .began(exchange(&waiters, with: []), plan.zxid)
    }

    /// Goes on with the snapshot that is being made; `nil` if that has to wait.
    mutating func advance(
        _ tree: inout DataTree, _ log: ReplicatedLog, keeping: Keeping?, _ storage: inout StorageScheduler,
        _ actions: inout [ReplicaAction]
    ) -> Progress? {
        guard job?.isStorageBusy == false, let job else { return nil }
        if job.isComplete {
            // What it holds is committed, and may still be on its way to this server's own log.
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
        // Without a disk that sets the pace the learners do.
        guard job.readers.allSatisfy({ $0.unsentBytes <= (job.isKept ? rules.unsentBytes : 0) }) else { return nil }
        let (bytes, hasMore) = nextPart(&tree)
        let links = job.readers.map(\.link)
        actions += links.map { .link(.stream($0, bytes)) }
        self.job?.readers = hasMore ? job.readers.map { ($0.link, $0.unsentBytes + bytes.count) } : []
        self.job?.isComplete = !hasMore
        if job.isKept { request(.write(bytes), &storage) } else if !hasMore { cancel(&tree) }
        guard !hasMore else { return .moved }
        actions += links.map { .link(.stream($0, SnapshotEncoder.streamEnd)) }
        return .sent(links)
    }

    /// - Returns: whether the tree now stands on disk in place of the history.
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
                .warning, "low disk space: a snapshot waits for room and is tried again in \(wait / 1000) s: \(missing)"
            )
            notBefore = now.advanced(byMilliseconds: wait)
            job?.isKept = false
            if replacesHistory { cancel(&tree) } else { isDue = true }
            // The old history is whole, and the next start catches up anew.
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

    /// The tree that is being written has been given up.
    mutating func abandon(_ storage: inout StorageScheduler) {
        if job.take() != nil { storage.request(.snapshot(.abandon, serial: serial)) }
    }

    private mutating func request(_ step: SnapshotStep, _ storage: inout StorageScheduler) {
        job?.isStorageBusy = true
        storage.request(replacesHistory ? .receivedSnapshot(step, serial: serial) : .snapshot(step, serial: serial))
    }

    /// Sessions and ACLs first, which may be as long as the nodes, then those.
    private mutating func nextPart(_ tree: inout DataTree) -> (bytes: [UInt8], hasMore: Bool) {
        guard let tables = job?.tables, !tables.isEmpty else {
            var writer = ByteWriter(capacity: rules.sliceBytes + 4096)
            let hasMore = tree.nextSnapshotNodes(limitBytes: rules.sliceBytes) {
                SnapshotEncoder.write($0, into: &writer)
            }
            return (writer.bytes, hasMore)
        }
        let rest = tables.dropFirst(rules.sliceBytes)
        // An empty slice would keep the memory.
        job?.tables = rest.isEmpty ? [] : rest
        return (Array(tables.prefix(rules.sliceBytes)), true)
    }

    /// The end of a snapshot that nobody keeps here.
    private mutating func cancel(_ tree: inout DataTree) {
        job = nil
        tree.cancelSnapshot()
    }
}

extension DataTree {
    /// How long a snapshot of the nodes would be, about: it holds 84 bytes of a node besides path and data.
    var snapshotBytes: Int { approximateDataSize + nodeCount * 84 }
}
