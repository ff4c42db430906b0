import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// The state of a server that survives changes of role, and the operations that span several of its parts. The leader
/// and learner roles receive it as an `inout` argument.
struct Member: Sendable {
    /// How long a server that found a digest mismatch at startup avoids being a candidate, so that servers starting
    /// with it can lead.
    private static let corruptStartDelayMilliseconds: Int64 = 2_000
    /// The longest time that a connecting client is kept waiting for a leader. With the default session timeout, a
    /// client gives up slightly later.
    private static let longestClientWaitMilliseconds: Int64 = 3_000

    let options: EnsembleOptions
    /// The time of the event that is being handled.
    private(set) var moment: Moment
    /// Equal to `moment.now`. It is stored because a debug build copies the whole member to call a getter.
    private(set) var now: Instant
    var server: ServerMachine
    var log: ReplicatedLog
    var storage: StorageScheduler
    var snapshots: Snapshotter
    var elector: Elector
    var candidacy: Candidacy
    var health = LeaderHealth()
    var earlyLinks = EarlyLinks()
    var history = HistoryTracker()
    private(set) var membership: Membership
    private(set) var soundness = DataIntegrity.whole
    /// The moves of sessions that this server has heard of while it last served.
    var moves = MoveCount.unknown
    var actions: [ReplicaAction] = []

    init(
        _ options: EnsembleOptions, _ membership: Membership, role: EnsembleMember.Role, _ server: ServerMachine,
        _ log: ReplicatedLog, _ rules: StorageRules, replayed: Int, now: Instant
    ) {
        self.options = options
        self.membership = membership
        self.server = server
        self.log = log
        self.now = now
        moment = Moment(now, WallTime(milliseconds: 0))
        storage = StorageScheduler(rules, now: now)
        snapshots = Snapshotter(rules, of: options.myID, replayed: replayed, treeBytes: server.tree.snapshotBytes)
        candidacy = Candidacy(options, now: now)
        let addresses = membership.configuration.member(options.myID)?.addresses ?? []
        elector = Elector(
            options: options, configuration: membership.configuration, pending: membership.pending, role: role,
            announcing: addresses.map { PeerAddress(host: $0.host, port: $0.electionPort) }, now: now)
    }

    mutating func advance(to next: Moment) {
        now = max(now, next.now)
        moment = Moment(now, next.wall)
    }

    mutating func close(_ link: LinkID, _ reason: String) {
        snapshots.forget(link)
        actions.append(.link(.close(link, reason)))
    }

    /// Returns how many extra heartbeats may be missed, to allow for the round-trip time, earlier failures and
    /// ephemeral nodes.
    ///
    /// Closing a session deletes all of its ephemeral nodes in one step. If a large session close caused an election,
    /// no leader would ever finish it.
    func extraBeats(roundTripMilliseconds: Int64) -> Int {
        let beat = max(1, options.beatMilliseconds)
        return server.tree.ephemeralCount / 10_000 + Int((roundTripMilliseconds + beat / 2) / beat)
            + candidacy.extraBeats
    }

    // MARK: Serving

    /// The moves that this server reports to its next leader. It knows none of an epoch in which it has not served.
    var knownMoves: MoveCount { moves.epoch == log.currentEpoch ? moves : .unknown }

    /// - Parameters:
    ///   - epoch: the leader's epoch; `nil` in read-only mode. The tree advances to the epoch's first zxid, so that
    ///     clients that have seen that zxid elsewhere can connect.
    ///   - pingMilliseconds: the longest time between two PINGs of the leader; `nil` in read-only mode.
    ///   - hasMissedNoMove: whether the clients of the kept connections are known not to have moved under an earlier
    ///     leader.
    mutating func serve(
        as role: ServingRole, in epoch: Int64?, pingMilliseconds: Int64? = nil,
        leaderRevalidation: RevalidationLevel = .plain, isRelayed: Bool = false,
        hasMissedNoMove: Bool = false
    ) {
        if let epoch {
            candidacy.served()
            membership.isConfirmed = true
            server.metrics.beganServing(as: role, now: now)
            elector.updateVote(peerEpoch: epoch, now: now)
        }
        let (shown, time) = (membership.configuration, moment.wall.milliseconds)
        // No watch reports this change of the configuration's node.
        let hasChanged = server.withTree {
            $0.installConfiguration(
                Array(shown.text.utf8), version: Zxid(rawValue: shown.version), timeMilliseconds: time)
        }
        if hasChanged || !hasMissedNoMove { server.closeKeptConnections() }
        server.startServing(
            as: role, epochStart: epoch.map { Zxid(rawValue: $0 << 32) }, pingMilliseconds: pingMilliseconds,
            leaderRevalidation: leaderRevalidation, isRelayed: isRelayed, at: moment)
    }

    /// Stops serving, and lets clients wait briefly for the next leader, because an election usually ends sooner than a
    /// client would find another server.
    mutating func stopServing() {
        let (roundTrip, waits) = (elector.roundTripMilliseconds, !storage.isStopping && options.beatMilliseconds > 0)
        if server.role.hasQuorum {
            let longest = min(options.leaderTimeoutMilliseconds + 8 * roundTrip, Self.longestClientWaitMilliseconds)
            server.handshake.electionEnds = now.advanced(byMilliseconds: longest)
        }
        let wait = min(2 * options.beatMilliseconds + roundTrip, Self.longestClientWaitMilliseconds)
        server.stopServing(at: moment, expectingLeaderWithin: waits ? wait : 0)
    }

    /// Starts read-only mode, in which clients that allow it read this server's possibly stale tree without a leader.
    /// They remember its zxid, so a server that is further behind will not accept them.
    ///
    /// Source: ClientProtocol.md, section 12.
    mutating func serveReadOnly() {
        // If the election is already decided, the server will soon serve normally.
        guard candidacy.decision == nil, !isHealing, !history.isTreeCorrupt, !history.alarm.hasRival else { return }
        serve(as: .readOnly, in: nil)
        actions.log(.warning, "entering read-only mode because there is no leader")
        actions.append(.roleChanged(.readOnly))
    }

    /// How much may be committed in one step, given the current number of client connections.
    var commitStep: CommitStep {
        // The getter is mutating only so that a debug build does not copy the whole member at every step.
        mutating get {
            server.connections.budget.isLimited
                ? CommitStep(connections: server.connections.statistics.connections) : .unlimited
        }
    }

    // MARK: Log and disk

    /// Whether the unsynced transactions are below their memory limit. Above it, a leader stops proposing and a learner
    /// stops reading.
    var diskTakesMore: Bool { storage.backlog.bytes < options.diskBacklogBytes }

    /// Whether no transaction, snapshot or other storage work is pending.
    var isAtRest: Bool {
        storage.isAtRest && !snapshots.isRunning && !snapshots.replacesHistory && !server.pipeline.hasProposals
    }

    mutating func append(_ proposal: Proposal, isReplicated: Bool = true) {
        log.append(proposal, isReplicated: isReplicated)
        snapshots.logged(bytes: proposal.byteCount)
        storage.append(proposal, now: now)
    }

    /// Marks the transactions up to `zxid` as committed, and applies them to the tree.
    mutating func commit(through zxid: Zxid, each: (Proposal) -> Void = { _ in }) {
        log.commit(through: zxid, each: each)
        server.committed(through: log.committedThrough, at: moment)
    }

    /// Stores the current epoch, now that this server has the history of that epoch's leader.
    /// - Parameter trail: the list of recent epochs that this server will store when it begins to serve.
    mutating func adoptEpoch(_ epoch: Int64, trail: EpochHistory?) {
        history.learnOrigin(from: trail)
        recordSoleVoter(in: epoch)
        storage.add(.saveCurrentEpoch(epoch, nextHistory: trail.flatMap(history.changedRecord)))
        // The server is two syncs away from serving. A client that is turned away now could back off for longer.
        let wait = min(4 * storage.slowestSyncMilliseconds, Self.longestClientWaitMilliseconds)
        server.handshake.expectLeader(withinMilliseconds: wait, now: now)
    }

    /// Whether the tree belongs to the history on disk. It does not while a reload or a replacement of that history is
    /// pending.
    private var isTreeOnDisk: Bool { !log.mustReload && !storage.changesHistory }

    /// When a postponed snapshot should begin.
    var snapshotDeadline: Instant {
        if snapshots.isRunning { return .distantFuture }
        if snapshots.replacesHistory { return snapshots.notBefore }
        guard snapshots.isDue, isTreeOnDisk, !storage.isStopping, !history.isTreeCorrupt else { return .distantFuture }
        return snapshots.notBefore
    }

    /// Begins a snapshot if the disk or a learner needs one, or continues the snapshot in progress.
    mutating func makeSnapshot(isLeading: Bool) -> Snapshotter.Progress? {
        if snapshots.isRunning {
            return server.withTree { snapshots.advance(&$0, log, keeping: history.keeping, &storage, &actions) }
        }
        if snapshots.replacesHistory {
            guard now >= snapshots.notBefore else { return nil }
        } else {
            let isWanted = storage.isStopping ? isAtRest && snapshots.isDueAtShutdown : snapshots.isWanted(now: now)
            // Avoid a snapshot of a corrupt tree. Replaying the logs would reveal the corruption, and a snapshot would
            // hide it.
            guard isWanted, isTreeOnDisk, isLeading || !history.isTreeCorrupt else { return nil }
            if storage.isStopping { actions.log(.info, "writing a snapshot before shutdown, for a quick restart") }
        }
        return server.withTree { snapshots.begin(&$0, &storage) }
    }

    /// Handles storage's report on a snapshot. Returns whether the snapshot has now replaced the history on disk.
    mutating func stored(_ report: SnapshotReport, serial: Int) -> Bool {
        server.withTree { snapshots.stored(report, serial: serial, now: moment.now, &$0, &storage, &actions) }
    }

    /// Takes the next step in restoring a backup. The restored tree gets a zxid above both the backup's and the old
    /// history's, so that fencing tokens keep growing and no client is ahead of it.
    mutating func advance(_ restoration: inout Restoration) {
        switch restoration {
        case .draining(var tree):
            if server.role != .none { server.stopServing(at: moment) }
            guard isAtRest else { return }
            tree.beginEpoch(at: Zxid(rawValue: max(tree.lastProcessed, log.lastLogged).rawValue + 1))
            server.replace(tree)
            log.replace(endingAt: tree.lastProcessed)
            log.requireReload()
            updateHistory { $0.rename(inEpoch: Int64(tree.lastProcessed.epoch)) }
            storage.add(.replaceHistory)
            restoration = .writing
        case .writing where !storage.changesHistory:
            server.startServing(as: .standalone, at: moment)
            restoration = .done(log.lastLogged)
        case .writing, .done: break
        }
    }

    // MARK: Membership

    mutating func listen(at entry: PeerAddress) { membership.ownEntry = entry }

    mutating func adopt(_ next: EnsembleConfiguration) {
        membership.adopt(next)
        actions.append(.adopt(next))
        if server.role == .leader { recordSoleVoter() }
        elector.reconfigured(next, pending: membership.pending, now: now)
    }

    mutating func expect(_ next: EnsembleConfiguration) {
        membership.expect(next)
        elector.reconfigured(membership.configuration, pending: membership.pending, now: now)
        if server.role == .leader { recordSoleVoter() }
        actions.append(.announced(next))
    }

    // MARK: The history and its cluster id

    var digest: Int64? { server.tree.options.digestEnabled ? server.tree.digest : nil }

    /// Changes the history record and queues its write, which completes before any storage step that is queued later.
    mutating func updateHistory(_ change: (inout HistoryTracker) -> Void = { _ in }) {
        guard let greeting = elector.greeting, !storage.isStopping, history.joining == nil else { return }
        history.greeted(with: greeting)
        change(&history)
        // A server that has only offered its vote to a recovered member must not claim to have replaced a history.
        for voter in membership.otherVoters where log.currentEpoch > 0 {
            history.learnAncestors(from: elector.greeting(of: voter))
        }
        elector.greeting = history.greeting
        if let record = history.takeUnsaved() { storage.add(.saveHistory(record)) }
    }

    /// Records on disk whether this server is the only voter. Call it before other voters can acknowledge a write, and
    /// when the last of them has left.
    /// - Parameter epoch: an epoch that is about to become the current one.
    mutating func recordSoleVoter(in epoch: Int64? = nil) {
        let aloneIn = membership.otherVoters.isEmpty ? epoch ?? max(log.currentEpoch, log.acceptedEpoch) : nil
        updateHistory { $0.votes(aloneIn: aloneIn) }
    }

    /// Creates the state with which a leader, or a follower that serves observers, handles cluster ids; `nil` if ids
    /// are not used.
    mutating func makeIDAgreement() -> ClusterIDAgreement? {
        guard elector.greeting != nil else { return nil }
        var naming = history.naming(digest: digest)
        // A voter with the same last transaction has the same history. If a quorum has lost the id, it gets that
        // voter's id back, even if the voter's ACKEPOCH comes too late.
        let (last, greetings) = (log.lastWrite, membership.otherVoters.compactMap(elector.greeting(of:)))
        if last.time != nil, let id = greetings.first(where: { $0.id != nil && $0.lastWrite == last })?.id {
            naming.spare = id
        }
        return naming
    }

    /// Records the committed zxid in memory, and periodically on disk.
    mutating func noteCommitted(onDisk: Bool = true) {
        if server.role.hasQuorum { history.served(through: log.committedThrough, now: now) }
        guard onDisk, !storage.isClosed, let zxid = history.takeCommittedToSave(isLast: storage.isStopping, now: now)
        else {
            return
        }
        storage.request(.noteCommitted(zxid))
    }

    /// Marks the tree as corrupt after a digest mismatch, so that the next leader's snapshot replaces it. The log is
    /// intact, so the server still votes, but for a while only for other candidates.
    /// - Returns: the reason to end the role; `nil` if there is no other voter to copy from.
    mutating func markTreeCorrupt() -> String? {
        guard !membership.otherVoters.isEmpty else { return nil }
        history.isTreeCorrupt = true
        log.requireReload()
        candidacy.standAside(until: now.advanced(byMilliseconds: options.syncMilliseconds))
        return "stopped serving: digest mismatch in the tree"
    }

    /// Whether `other`, a server with a different history, is a voter while this server has no quorum.
    func isHindered(by other: ServerID) -> Bool { !server.role.hasQuorum && membership.otherVoters.contains(other) }

    /// - Returns: whether the other history has replaced this server's, so that it must stop serving.
    @discardableResult
    mutating func met(_ id: ClusterID?, of other: ServerID) -> Bool {
        let (greeting, wasSuperseded) = (elector.greeting(of: other), history.isSuperseded)
        if let greeting { updateHistory { $0.met(greeting) } }
        if isHindered(by: other) || history.isSuperseded { history.alarm.metRival(now: now) }
        if id == nil, greeting?.lastWrite == nil {
            // Apache's server does not notice the mismatch, so this server gives the advice even while it serves.
            if history.alarm.takeError(now: now) { advise(about: other) }
        } else if history.alarm.takeWarning(now: now) {
            let sides = "server \(other) has \((greeting ?? .init(id: id)).label), and this server has \(holding)"
            actions.log(.warning, "cluster id mismatch: \(sides): they do not vote together, and both keep their files")
        }
        guard history.isSuperseded, !wasSuperseded else { return false }
        setSoundness(soundness)
        return true
    }

    /// The newest write in this server's files. If they are damaged, it is the newest that `recover` would keep.
    var lastWrite: HistorySummary.LastWrite { (soundness.isDamaged ? log.recoveredWrite : nil) ?? log.lastWrite }

    /// This server's greeting, as its votes carry it.
    private var summary: HistorySummary {
        var summary = history.greeting
        summary.lastWrite = lastWrite
        if soundness == .whole { summary.end = .init(epoch: log.currentEpoch, zxid: log.lastLogged) }
        return summary
    }

    private var holding: String {
        summary.label
            + (soundness.isDamaged
                ? "" : server.tree.isUnused ? " without nodes" : " with \(server.tree.nodeCount) nodes")
    }

    private var advice: RecoveryAdvice {
        let peers = membership.otherVoters.compactMap { server in
            elector.connectedGreeting(of: server).map {
                RecoveryAdvice.Voter(server: server, summary: $0, hasLeader: $1)
            }
        }
        return RecoveryAdvice(
            own: .init(server: options.myID, summary: summary), isWhole: soundness == .whole, holding: holding,
            peers: peers,
            successor: history.successor, undescribed: membership.otherVoters.first(where: elector.hasUndescribedData),
            undescribedHaveQuorum: elector.machine.othersFormQuorum(where: elector.hasUndescribedData),
            older: membership.otherVoters.first(where: elector.hasOlderData))
    }

    /// Logs the advice for the operator, if there is any.
    /// - Parameter older: a server whose data is kept out, if that is the occasion.
    mutating func advise(about older: ServerID? = nil) {
        var advice = advice
        advice.older = older ?? advice.older
        guard let (finding, remedy) = advice.verdict else { return }
        let heading = older == nil ? "this server has no leader" : "cluster id mismatch"
        let kind: ServerEvent.Kind = older.map(isHindered) == false ? .other : .cannotHeal
        let text = "\(heading) (docs/operations/Recovery.md): \(finding)\(remedy.text(for: history.stored))"
        actions.append(.advise(remedy, ServerEvent(.error, text, kind)))
    }

    /// Whether this server has no transaction, and is not known to have lost any in the history whose id it has.
    var isEmpty: Bool { log.lastLogged <= .zero && log.currentEpoch == 0 && !soundness.isDamaged }

    /// Whether this server loses nothing by joining the history of `other`, which `conclave data recover` has begun.
    func mayJoin(_ other: HistorySummary) -> Bool {
        let succession = Succession(
            own: summary, isEmpty: isEmpty || summary.id == nil && soundness.isDamaged && lastWrite.zxid <= .zero,
            hasHolders: hasHolders, knowsLeader: advice.peers.contains { $0.hasLeader && $0.summary.id != other.id })
        return succession.joins(other) { soundness == .whole && server.tree.isUnused }
    }

    /// Whether a session that owns ephemeral nodes may have been confirmed less than its timeout ago.
    private var hasHolders: Bool {
        let tree = server.tree
        guard let longest = tree.sessionsWithEphemerals.compactMap({ tree.sessions[$0] }).max() else { return false }
        return server.role.hasQuorum || now.milliseconds(since: history.lastServed) < longest
    }

    // MARK: First epochs

    /// The highest epochs that the other servers have reported.
    private func heardEpochs(from isSelected: (ServerID) -> Bool = { _ in true }) -> [Int64] {
        membership.configuration.members.map(\.id).filter(isSelected).compactMap {
            elector.greeting(of: $0)?.knownEpoch
        }
    }

    /// The epoch above which this server, having been elected, chooses its own.
    var epochToExceed: Int64 {
        guard isEmpty else { return log.acceptedEpoch }
        return max(log.acceptedEpoch, history.floor.ofNewHistory(heard: heardEpochs(), at: moment.wall) - 1)
    }

    /// Skips epochs if the elected leader needs this server's vote, and a decision may have dropped writes. A leader
    /// that has a quorum of other servers has every acknowledged write.
    mutating func skipEpochsIfNeeded(for leader: ServerID) {
        guard let leaderEpoch = elector.machine.epochOfSupportedLeader else { return }
        // This server's own epoch needs no further margin. A restore has already added one to it.
        let isOther = { [own = log.currentEpoch] (epoch: Int64) in epoch != own }
        let ofLeader = ([leaderEpoch] + heardEpochs { $0 == leader }).filter(isOther)
        let ofOthers = heardEpochs { $0 != leader }.filter(isOther)
        guard let first = history.floor.takeSkip(leader: ofLeader, others: ofOthers, at: moment.wall),
            first - 1 > log.acceptedEpoch
        else { return }
        storage.add(.saveAcceptedEpoch(first - 1))
        actions.log(.info, "this server skips to epoch \(first), so that no fencing token is issued again")
        if let warning = FirstEpoch.clockWarning(at: moment.wall) { actions.log(.warning, warning) }
    }

    // MARK: The state of the data on disk

    /// Whether this server may not vote, because it may have lost transactions that it acknowledged.
    var isHealing: Bool { elector.machine.hasForgotten }

    /// Initialises the cluster id and the election from what recovery found on disk.
    mutating func assess(_ data: MemberData) {
        history = HistoryTracker(data, last: log.lastLogged, others: membership.otherVoters, now: now)
        elector.greeting = history.greeting
        log.recoveredWrite = data.lastIntactWrite ?? .init(log.lastLogged, at: data.recovered.snapshotTime)
        if data.history.hadWrongDigest, !membership.otherVoters.isEmpty {
            candidacy.standAside(until: now.advanced(byMilliseconds: Self.corruptStartDelayMilliseconds))
        }
        if data.isFounder { return elector.permitFirstStart() }
        guard data.needsHistory || data.soundness == .empty && data.history.mark.hasJoined else { return }
        history.alarm.awaitHealing(options, now: now)
        if data.needsHistory {
            elector.awaitHistory()
            return actions.log(.warning, "this server has given up its copy, and waits for a voter that has data")
        }
        let text =
            "this server has been a member, but its data is gone; check that its volumes are mounted. It begins no "
            + "history until every voter has answered, because one of them may have the data"
        actions.log(.warning, text)
    }

    /// Stores a promised epoch. A healing server first marks its data as incomplete, so that after a restart it does
    /// not take them for intact.
    mutating func promise(_ epoch: Int64) {
        if isHealing, soundness != .fetching { storage.add(.beginHealing) }
        storage.add(.saveAcceptedEpoch(epoch))
    }

    /// Records whether the data on disk are intact, which decides whether this server may vote.
    mutating func setSoundness(_ soundness: DataIntegrity) {
        self.soundness = soundness
        history.isDamaged = soundness.isDamaged
        elector.greeting?.proven = history.greeting.proven
        guard !history.isSuperseded else { return elector.memory = .superseded }
        elector.memory =
            switch soundness {
            case .whole: log.lastLogged == .zero && log.currentEpoch == 0 ? .new : .whole
            case .borrowed: .borrowed
            case .empty: .empty
            case .blank: .lost(hadHistory: false)
            case .fetching, .damaged: .lost(hadHistory: true)
            }
    }
}

extension HistorySummary {
    /// The highest epoch in which the sender knows that tokens were issued.
    var knownEpoch: Int64 { max(highestEpoch, Int64(max(lastWrite?.zxid ?? .zero, .zero).epoch)) }
}
