import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// The parts of a server that outlast its roles, and the rules that join them. A role works on it.
struct Member: Sendable {
    /// A server that has found a wrong digest at its start lets others lead that start with it.
    private static let doubtMilliseconds: Int64 = 2_000
    /// A client with the default session gives up a connection attempt a little later than this.
    private static let longestClientWaitMilliseconds: Int64 = 3_000

    let options: EnsembleOptions
    /// When the event happened that is being dealt with.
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
    var lineage = Lineage()
    private(set) var membership: Membership
    private(set) var soundness = Soundness.whole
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

    /// How many heartbeats more than usual may stay away: timeouts follow the link and the work. The end of a session is one step,
    /// however many nodes it owns; if leaders lost their office over it, none would finish it.
    func extraBeats(roundTripMilliseconds: Int64) -> Int {
        let beat = max(1, options.beatMilliseconds)
        return server.tree.ephemeralCount / 10_000 + Int((roundTripMilliseconds + beat / 2) / beat)
            + candidacy.extraBeats
    }

    // MARK: Serving

    /// - Parameter epoch: everything in front of it is here, so clients who have seen its begin elsewhere can be served.
    mutating func serve(as role: ServingRole, in epoch: Int64?, leaderConfirmsSessions: Bool = false) {
        if let epoch {
            candidacy.served()
            server.metrics.beganServing(as: role, now: now)
            elector.updateVote(peerEpoch: epoch, now: now)
        }
        server.startServing(
            as: role, epochStart: epoch.map { Zxid(rawValue: $0 << 32) },
            leaderConfirmsSessions: leaderConfirmsSessions, at: moment)
        let (shown, time) = (membership.configuration, moment.wall.milliseconds)
        server.withTree {
            $0.installConfiguration(
                Array(shown.text.utf8), version: Zxid(rawValue: shown.version), timeMilliseconds: time)
        }
    }

    /// Lets clients that ask for it read without a leader. They see what this server has applied; others may have gone on since. They
    /// take that along as their last zxid, so no server that is behind takes them.
    ///
    /// Source: ClientProtocol.md, section 12.
    mutating func serveReadOnly() {
        // Whoever has decided serves everything soon.
        guard candidacy.decision == nil, !isHealing, !lineage.isWrong, lineage.alarm.rival == nil, !lineage.isSuperseded
        else { return }
        serve(as: .readOnly, in: nil)
        actions.log(.warning, "serves read-only: there is no leader")
        actions.append(.roleChanged(.readOnly))
    }

    /// As long as the clients of this moment allow.
    var commitStep: CommitStep {
        // The getter is mutating only so that a debug build does not copy the whole member at every step.
        mutating get {
            server.connections.budget.isLimited
                ? CommitStep(connections: server.connections.statistics.connections) : .unlimited
        }
    }

    // MARK: Log and disk

    /// Transactions that wait for the disk are in memory. Past the limit a leader proposes nothing, and a learner reads nothing.
    var diskTakesMore: Bool { storage.backlog.bytes < options.diskBacklogBytes }

    /// Nothing is on its way to the disk.
    var isAtRest: Bool {
        storage.isAtRest && !snapshots.isRunning && !snapshots.replacesHistory && !server.pipeline.hasProposals
    }

    mutating func append(_ proposal: Proposal, isReplicated: Bool = true) {
        log.append(proposal, isReplicated: isReplicated)
        snapshots.logged(bytes: proposal.byteCount)
        storage.append(proposal, now: now)
    }

    /// Applies what is committed.
    mutating func commit(through zxid: Zxid, each: (Proposal) -> Void = { _ in }) {
        log.commit(through: zxid, each: each)
        server.committed(through: log.committedThrough, at: moment)
    }

    /// The history is a leader's, or this server's as a leader.
    /// - Parameter trail: what this server will store when it begins to serve in the epoch.
    mutating func adoptEpoch(_ epoch: Int64, trail: EpochTrail?) {
        noteCompany(in: epoch)
        storage.add(.saveCurrentEpoch(epoch, nextHistory: trail.flatMap(lineage.changedRecord)))
        // The server is two syncs away from serving. A client that is turned away now could back off for longer.
        let wait = min(4 * storage.slowestSyncMilliseconds, Self.longestClientWaitMilliseconds)
        server.handshake.expectLeader(withinMilliseconds: wait, now: now)
    }

    /// Memory that is ahead of the disk belongs to a history that the disk is yet to get.
    private var isTreeOnDisk: Bool { !log.mustReload && !storage.changesHistory }

    /// When a snapshot that waits is to begin.
    var snapshotDeadline: Instant {
        if snapshots.isRunning { return .distantFuture }
        if snapshots.replacesHistory { return snapshots.notBefore }
        guard snapshots.isDue, isTreeOnDisk, !storage.isStopping, !lineage.isWrong else { return .distantFuture }
        return snapshots.notBefore
    }

    /// Begins a snapshot if somebody needs one, or goes on with the one that is being made.
    mutating func makeSnapshot(isLeading: Bool) -> Snapshotter.Progress? {
        if snapshots.isRunning {
            return server.withTree { snapshots.advance(&$0, log, keeping: lineage.keeping, &storage, &actions) }
        }
        if snapshots.replacesHistory {
            guard now >= snapshots.notBefore else { return nil }
        } else {
            let isWanted = storage.isStopping ? isAtRest && snapshots.isWorthItAtTheEnd : snapshots.isWanted(now: now)
            // The logs show what is wrong with a tree, and a snapshot would hide it.
            guard isWanted, isTreeOnDisk, isLeading || !lineage.isWrong else { return nil }
            if storage.isStopping { actions.log(.info, "writing a snapshot before shutdown, for a quick restart") }
        }
        return server.withTree { snapshots.begin(&$0, &storage) }
    }

    /// - Returns: whether the tree now stands on disk in place of the history.
    mutating func stored(_ report: SnapshotReport, serial: Int) -> Bool {
        server.withTree { snapshots.stored(report, serial: serial, now: moment.now, &$0, &storage, &actions) }
    }

    /// The restored state gets a zxid above both histories, so fencing tokens keep growing and no client is ahead of it.
    mutating func advance(_ restoration: inout Restoration) {
        switch restoration {
        case .draining(var tree):
            if server.role != .none { server.stopServing(at: moment) }
            guard isAtRest else { return }
            tree.beginEpoch(at: Zxid(rawValue: max(tree.lastProcessed, log.lastLogged).rawValue + 1))
            server.replace(tree)
            log.replace(endingAt: tree.lastProcessed)
            log.requireReload()
            updateLineage { $0.rename(inEpoch: Int64(tree.lastProcessed.epoch)) }
            storage.add(.replaceHistory)
            restoration = .writing
        case .writing where !storage.changesHistory:
            server.startServing(as: .standalone, at: moment)
            restoration = .done(log.lastLogged)
        case .writing, .done: break
        }
    }

    // MARK: Membership

    mutating func adopt(_ next: EnsembleConfiguration) {
        membership.adopt(next)
        actions.append(.adopt(next))
        if server.role == .leader { noteCompany() }
        elector.reconfigured(next, pending: membership.pending, now: now)
    }

    mutating func expect(_ next: EnsembleConfiguration) {
        membership.expect(next)
        elector.reconfigured(membership.configuration, pending: membership.pending, now: now)
        if server.role == .leader { noteCompany() }
        actions.append(.announced(next))
    }

    // MARK: Lineage

    var digest: Int64? { server.tree.options.digestEnabled ? server.tree.digest : nil }

    /// Changes the record. It is on the disk before whatever storage is asked for next.
    mutating func updateLineage(_ change: (inout Lineage) -> Void = { _ in }) {
        guard let greeting = elector.greeting, !storage.isStopping else { return }
        lineage.greeted(with: greeting)
        change(&lineage)
        for voter in membership.otherVoters { lineage.learnAncestors(from: elector.greeting(of: voter)) }
        elector.greeting = lineage.greeting
        if let record = lineage.takeUnsaved() { storage.add(.saveHistory(record)) }
    }

    /// To be called before other voters can acknowledge something, and when none is left that could.
    /// - Parameter epoch: one that is about to be the current one.
    mutating func noteCompany(in epoch: Int64? = nil) {
        let aloneIn = membership.otherVoters.isEmpty ? epoch ?? max(log.currentEpoch, log.acceptedEpoch) : nil
        updateLineage { $0.votes(aloneIn: aloneIn) }
    }

    /// For a leader, or a follower that serves observers.
    mutating func makeNaming() -> HistoryNaming? {
        guard elector.greeting != nil else { return nil }
        var naming = lineage.naming(digest: digest)
        // A voter with the same last transaction has the same history. If a quorum has lost the id, it gets that voter's
        // id back, even if the voter's ACKEPOCH comes too late.
        let (last, greetings) = (log.lastWrite, membership.otherVoters.compactMap(elector.greeting(of:)))
        if last.time != nil, let id = greetings.first(where: { $0.id != nil && $0.lastWrite == last })?.id {
            naming.spare = id
        }
        return naming
    }

    /// Remembers how far the history is committed, on the disk now and then.
    mutating func noteCommitted(onDisk: Bool = true) {
        if server.role.hasQuorum { lineage.served(through: log.committedThrough) }
        guard onDisk, !storage.isClosed, let zxid = lineage.takeNote(isLast: storage.isStopping, now: now) else {
            return
        }
        storage.request(.noteCommitted(zxid))
    }

    /// A wrong digest is corruption: the server takes the tree of the next leader. It has forgotten nothing, so it votes, but for
    /// others as long as they can be expected to lead.
    /// - Returns: why the role ends; `nil` if there is nobody to learn from.
    mutating func distrustTree() -> String? {
        guard !membership.otherVoters.isEmpty else { return nil }
        lineage.isWrong = true
        log.requireReload()
        candidacy.standAside(until: now.advanced(byMilliseconds: options.syncMilliseconds))
        return "serves no longer: digest mismatch in its tree"
    }

    /// Whether a server of another history keeps this one from a leader.
    func isHindered(by other: ServerID) -> Bool { !server.role.hasQuorum && membership.otherVoters.contains(other) }

    /// - Returns: whether the other history has replaced this server's, so that it must stop serving.
    @discardableResult
    mutating func met(_ id: HistoryID, of other: ServerID) -> Bool {
        let greeting = elector.greeting(of: other)
        let rival = RivalAlarm.Rival(server: other, id: id, lastWrite: greeting?.lastWrite)
        if let event = lineage.met(rival, isInTheWay: isHindered(by: other), own: log.lastWrite, now: now) {
            actions.append(.log(event))
        }
        guard let own = lineage.claim.settledID, greeting?.ancestors.contains(own) == true else { return false }
        updateLineage { $0.supersede(by: rival) }
        return true
    }

    // MARK: The state of the data on disk

    /// Whether this server has no vote, because it may have lost what it has acknowledged.
    var isHealing: Bool { elector.machine.hasForgotten }

    /// Takes what storage has found out about its files.
    mutating func assess(_ data: MemberData) {
        lineage = Lineage(data, last: log.lastLogged, others: membership.otherVoters)
        elector.greeting = lineage.greeting
        log.recoveredWrite = .init(log.lastLogged, at: data.recovered.snapshotTime)
        if data.lineage.hadWrongDigest, !membership.otherVoters.isEmpty {
            candidacy.standAside(until: now.advanced(byMilliseconds: Self.doubtMilliseconds))
        }
        if data.needsHistory {
            elector.awaitHistory()
            let text =
                "has given up its copy, and waits for a voter that has data. If no server has any, stop this one and run: "
            actions.log(.warning, text + data.lastResort)
        }
    }

    /// The disk must know that it is not whole before it holds a promise again.
    mutating func promise(_ epoch: Int64) {
        if isHealing, soundness != .fetching { storage.add(.beginHealing) }
        storage.add(.saveAcceptedEpoch(epoch))
    }

    /// Records whether the data on disk are intact, which decides whether this server may vote.
    mutating func setSoundness(_ soundness: Soundness) {
        self.soundness = soundness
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
