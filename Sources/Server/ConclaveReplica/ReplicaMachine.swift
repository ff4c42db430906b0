import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// The state machine of a whole server: clients, elections, leading, following and the scheduling of storage.
///
/// It takes events and produces a ``ReplicaOutput``. Its driver, either the real server or the simulator, owns the
/// sockets, the disk and the clocks.
///
/// A server votes with the last zxid in its log, and syncs and applies the whole log before it takes a role. In a role,
/// it applies committed transactions without waiting for the local disk. Only acknowledgements and snapshots, which
/// must not be ahead of the log, wait for that disk.
package struct ReplicaMachine: Sendable {
    /// See ``ReplicaRole``.
    package enum Phase: Equatable, Sendable { case alone, settling, looking, leading, learning, stopped }

    /// A shorter leader timeout causes a warning, because a container's CPU limit or a busy machine can pause a process
    /// for this long.
    private static let shortestTimeoutMilliseconds: Int64 = 200
    private static let leastReadOnlyWaitMilliseconds: Int64 = 2000

    private(set) var member: Member
    private(set) var role = ReplicaRole.settling
    private var healing = Healing()
    /// The part that changes the members of an embedded ensemble; `nil` in any other server.
    private(set) var keeper: MemberKeeper?

    /// Creates a member of an ensemble from the state that recovery has read from disk.
    ///
    /// - Parameters:
    ///   - hasDatabase: whether there is a tree, if only an empty one. See also ``assess(_:)``.
    ///   - replayed: how many transactions recovery has replayed.
    ///   - history: the newest transactions of the log, as far as they are known.
    package init(
        options: EnsembleOptions, configuration: EnsembleConfiguration, pending: EnsembleConfiguration? = nil,
        role: EnsembleMember.Role, standaloneEnabled: Bool = true, server: ServerMachine,
        rules: StorageRules = StorageRules(), replayed: Int = 0, acceptedEpoch: Int64, currentEpoch: Int64,
        hasDatabase: Bool = true, history: [Proposal], now: Instant
    ) {
        let membership = Membership(
            of: options.myID, configuration, pending: pending, standaloneEnabled: standaloneEnabled)
        let log = ReplicatedLog(
            endingAt: hasDatabase ? server.tree.lastProcessed : QuorumPacket.noZxid, recent: history,
            acceptedEpoch: acceptedEpoch, currentEpoch: currentEpoch, options)
        member = Member(options, membership, role: role, server, log, rules, replayed: replayed, now: now)
    }

    /// Creates a standalone server, which commits a write as soon as its own disk has synced it.
    package init(alone server: ServerMachine, rules: StorageRules = StorageRules(), replayed: Int = 0, now: Instant) {
        var options = EnsembleOptions(myID: ServerID(rawValue: 1))
        options.disableHeartbeatsAndLeases()
        self.init(
            options: options, configuration: .alone, role: .participant,
            server: server, rules: rules, replayed: replayed, acceptedEpoch: 0, currentEpoch: 0, history: [], now: now)
        role = .standalone
    }

    /// Reports whether recovery found the files intact, and which history they hold. Call it before
    /// ``ReplicaEvent/start``.
    package mutating func assess(_ data: MemberData) {
        member.assess(data)
        healing.assess(data, &member)
    }

    /// Makes a server with ``EnsembleOptions/isEmbedded`` work towards the desired members. Call it before
    /// ``ReplicaEvent/start``, with what ``MemberRoster/start(_:stored:hasJoined:owner:)`` has returned.
    package mutating func pursue(_ desired: DesiredMembers, as server: EnsembleMember, _ roster: MemberRoster) {
        member.listen(at: server.entry)
        if roster.isAssumed, case let epoch = member.log.currentEpoch, epoch > 0 {
            member.elector.assumeList(in: epoch)
        }
        keeper = MemberKeeper(desired, as: server, roster, member)
    }

    // MARK: Input from clients and operators, whose writes proceed at the next ``ReplicaEvent/turn``

    /// - Parameters:
    ///   - peer: the client's address and port.
    ///   - identities: the identities that the client has already proven on another port.
    package mutating func connectionOpened(
        peer: String, peerAddress: String, identities: [Identity]? = nil, at moment: Moment
    ) -> ConnectionID {
        member.server.connectionOpened(peer: peer, peerAddress: peerAddress, identities: identities, at: moment)
    }

    package mutating func received(_ bytes: Span<UInt8>, on id: ConnectionID, at moment: Moment) {
        member.server.received(bytes, on: id, at: moment)
    }

    package mutating func handle(_ event: ConnectionEvent, on id: ConnectionID, at moment: Moment) {
        member.server.handle(event, on: id, at: moment)
    }

    package mutating func handle(_ event: ServiceEvent, at moment: Moment) { member.server.handle(event, at: moment) }

    /// Ends a session as if its timeout had passed.
    /// - Returns: `false` if there is no such session, `nil` if another server decides about it.
    package mutating func expire(_ session: SessionID, at moment: Moment) -> Bool? {
        member.server.expire(session, at: moment)
    }

    /// Takes the next step of a restore, if storage is ready for it.
    package mutating func advance(_ restoration: inout Restoration, at moment: Moment) {
        precondition(role.phase == .alone, "a member of an ensemble was asked to restore, in phase \(phase)")
        member.advance(to: moment)
        if !member.storage.isStopping { member.advance(&restoration) }
    }

    // MARK: Input from other servers, storage and the clock

    package mutating func handle(_ event: ReplicaEvent, at moment: Moment) {
        member.advance(to: moment)
        let now = member.now
        switch event {
        case .turn: break
        case .start: start()
        case .tick: tick()
        case .stop: stop()
        case .snapshotWanted: member.snapshots.isDue = !member.isHealing
        case .stored(let report): stored(report)
        case .accepted(let link, let port): accepted(link, port)
        case .dialled(.election, let token, let link) where MemberPoll.isToken(token):
            keeper?.dialled(token, link, &member)
        case .dialled(.election, let server, let link): member.elector.dialled(link, to: server, now: now)
        case .dialled(_, let server, let link):
            if role.asLearner({ $0.dialled(server, link, now: now) }) != true {
                member.close(link, "the role has ended")
            }
        case .dialFailed(.election, let token, _) where MemberPoll.isToken(token): keeper?.dialFailed(token)
        case .dialFailed(.election, let server, let reason): member.elector.dialFailed(server, reason: reason, now: now)
        case .dialFailed(_, let server, let reason): role.asLearner { $0.dialFailed(server, reason: reason, now: now) }
        case .closed(let link, .election):
            keeper?.closed(link)
            member.elector.closed(link, now: now)
        case .closed(let link, _): closed(link)
        case .drained(_, .election): break
        case .drained(let link, _):
            member.snapshots.drained(link)
            role.withLearners { $0.machine.drained(link, now: now) }
        }
        turn()
    }

    /// Handles bytes from another server.
    package mutating func received(_ bytes: Span<UInt8>, on link: LinkID, _ port: PeerPort, at moment: Moment) {
        member.advance(to: moment)
        let now = member.now
        if port == .election, keeper?.owns(link) == true {
            answered(bytes, on: link)
        } else if port == .election {
            member.elector.report(member.delays, lastWrite: member.lastWrite)
            member.elector.received(bytes, on: link, now: now)
        } else {
            role.asLeader { $0.hub.machine.received(bytes, on: link, now: now) }
            role.asLearner { $0.received(bytes, on: link, now: now) }
            member.earlyLinks.received(bytes, on: link, &member.actions)
        }
        turn()
    }

    /// Samples how long the thread has waited for a processor. Call it before a tick on systems that report this time.
    package mutating func sampleProcessorWait(now: Instant, _ waitedMilliseconds: () -> Int64?) {
        member.health.processor.sample(everyMilliseconds: member.options.beatMilliseconds, now: now, waitedMilliseconds)
    }

    /// Everything up to the receipt's zxid survives a crash.
    package mutating func synced(_ receipt: DurableReceipt) {
        let now = member.now
        member.log.synced(through: receipt.through)
        member.storage.synced(through: receipt.through)
        if case .standalone = role { member.server.committed(through: receipt.through, at: member.moment) }
        role.asLeader { $0.hub.machine.synced(through: receipt.through, now: now) }
        role.asLearner { $0.machine.synced(receipt, now: now) }
    }

    // MARK: Output

    /// Moves the pending actions into `output`.
    /// - Parameter endsTurn: whether to dispatch storage work too. All transactions queued by then share one sync.
    package mutating func takeOutput(into output: inout ReplicaOutput, endsTurn: Bool) {
        if endsTurn {
            dispatchStorage()
            member.storage.takeRequests(into: &output.storage)
        }
        member.actions.move(to: &output.actions)
        member.server.takeOutput(into: &output)
    }

    /// Passes a client's pending replies and events to `send`, if there are any.
    /// - Parameter send: receives the bytes. `mayKeep` is true for a large buffer, which it may retain instead of
    ///   copying.
    package mutating func flush(_ id: ConnectionID, _ send: (_ bytes: [UInt8], _ mayKeep: Bool) -> Void) {
        member.server.flush(id, send)
    }

    /// Whether this server expects a leader so soon that it lets its clients wait.
    package var awaitsLeader: Bool {
        // The getter is mutating only so that a debug build does not copy the whole machine in every turn.
        mutating get { member.server.handshake.expectsLeaderUntil != nil }
    }

    /// When ``ReplicaEvent/tick`` is due next.
    package var nextDeadline: Instant { Self.nextDeadline(member, role, healing, keeper) }

    /// This function takes the parts as parameters, because a debug build copies the whole machine for each use of one
    /// of its properties in a getter. That many copies would nearly fill the stack of a thread on macOS.
    @inline(__always)
    private static func nextDeadline(
        _ member: Member, _ role: ReplicaRole, _ healing: Healing, _ keeper: MemberKeeper?
    ) -> Instant {
        var deadline = min(member.server.nextDeadline, min(member.snapshotDeadline, member.storage.nextDeadline))
        deadline = min(deadline, min(member.elector.nextDeadline, member.candidacy.nextDeadline(now: member.now)))
        if let round = keeper?.nextRound, !member.storage.isStopping { deadline = min(deadline, round) }
        switch role {
        case .leading(let box): return min(deadline, box.value.nextDeadline(member))
        case .learning(let box): return min(deadline, box.value.nextDeadline(member))
        case .looking(let readOnlyAt):
            if member.isHealing, !member.history.isSuperseded { deadline = min(deadline, healing.nextDeadline) }
            if member.candidacy.isElected { deadline = min(deadline, member.healthDeadline) }
            return min(deadline, readOnlyAt ?? .distantFuture, member.history.alarm.nextAlert)
        case .standalone, .settling, .stopped: return deadline
        }
    }

    // MARK: Turns

    private mutating func turn() {
        while step() {}
        var mayPurge = member.storage.isPurgeDue && !member.isHealing
        // Do not purge logs while a learner catches up, which may take longer than the interval between snapshots.
        if mayPurge, member.storage.rules.purgesAfterSnapshots {
            role.withLearners { mayPurge = !$0.machine.isSynchronisingLearner }
        }
        member.storage.startBackgroundJobs(mayPurge: mayPurge)
        role.asLearner { $0.applyBackPressure(&member) }
    }

    /// Passes pending work between the election, the current role and storage.
    /// - Returns: whether there was any work.
    private mutating func step() -> Bool {
        if case .standalone = role {
            guard member.server.pipeline.hasProposals, member.diskTakesMore else {
                return makeSnapshot() || closeStorage()
            }
            while let proposal = member.server.nextProposal() { member.append(proposal, isReplicated: false) }
            return true
        }
        let elected = member.elector.takeActions()
        for action in elected { perform(action) }
        // Store which peers this server has been in contact with, before it takes a role.
        if !elected.isEmpty { member.updateHistory() }
        if member.server.takeDigestMismatch() {
            leave(role.phase == .leading ? member.markTreeCorrupt() : role.asLearner { $0.markTreeCorrupt(&member) })
        }
        var step = role.asLeader { $0.step(&member, mayCommitMore: elected.isEmpty) }
        if step == nil { step = role.asLearner { $0.step(&member, mayCommitMore: elected.isEmpty) } }
        var moved = true
        switch step {
        case nil: moved = seekRole()
        case .idle: moved = false
        case .moved: break
        case .ended(let reason): leave(reason)
        }
        return makeSnapshot() || closeStorage() || moved || !elected.isEmpty
    }

    private mutating func tick() {
        let now = member.now
        if member.server.role == .none, member.elector.machine.isAnswered { member.server.handshake.awaitElection() }
        noteLeaderContact()
        member.server.tick(at: member.moment)
        member.storage.tick(now: now)
        if now >= member.elector.nextDeadline { member.elector.tick(now: now) }
        if let round = keeper?.nextRound, now >= round, !member.storage.isStopping {
            let synced = syncedServers
            restart(with: keeper?.beginRound(synced: synced, &member))
        }
        switch role.phase {
        case .alone: return
        case .leading: leave(role.asLeader { $0.tick(&member) })
        case .learning: leave(role.asLearner { $0.tick(member) })
        case .looking: tickLooking()
        case .settling, .stopped: break
        }
        member.noteCommitted()
    }

    /// Tells the connections when this server has last heard its leader, or as a leader its quorum.
    private mutating func noteLeaderContact() {
        guard member.server.role.hasQuorum else { return }
        switch role {
        case .leading(let box):
            member.server.heardLeader(at: box.value.hub.machine.quorumHeardAt(now: member.now))
        case .learning(let box): member.server.heardLeader(at: box.value.machine.leaderHeardAt)
        case .standalone, .settling, .looking, .stopped: break
        }
    }

    private mutating func perform(_ action: Elector.Action) {
        let now = member.now
        switch action {
        case .link(let action): member.actions.append(.link(action))
        case .decided where member.history.joining != nil, .foundHistory where member.history.joining != nil,
            .otherHistory where member.history.joining != nil:
            break
        case .decided(let leader, let state):
            member.candidacy.elected(leader, state, now: now)
            member.skipEpochsIfNeeded(for: leader)
        case .recoveredHistory(let server):
            if let other = member.elector.greeting(of: server), member.mayJoin(other) { join(other, of: server) }
        case .pulse(let server): role.asLearner { $0.pulsed(server, member) }
        case .adopt(let configuration):
            member.adopt(configuration)
            role.asLearner { $0.relay?.machine.adopted(configuration) }
        case .foundHistory:
            endReadOnly()
            healing.foundHistory(&member)
        case .heardAllVoters: healing.healed("has heard the last zxid of all other voters", &member)
        case .otherHistory(let id, let server):
            if member.isHindered(by: server) { endReadOnly() }
            // An empty server has taken the id of a recovered history that never got a quorum.
            if member.isEmpty, let (other, hasLeader) = member.elector.connectedGreeting(of: server), hasLeader {
                return join(other, of: server)
            }
            guard member.met(id, of: server), !member.storage.isStopping else { break }
            leave("stopped serving: the history of server \(server) has replaced the history of this server")
        case .polled(let report, let link): restart(with: keeper?.asked(by: report, on: link, &member))
        case .repair(let message, let server): healing.received(message, from: server, &member)
        case .lookingSeen(let server):
            let delay = 3 * member.elector.roundTripMilliseconds + member.diskAllowanceMilliseconds
            role.asLeader { $0.hub.machine.voterIsLooking(server, delayMilliseconds: delay, now: now) }
        case .leaderLooking(let isLate): role.asLearner { $0.machine.leaderIsLooking(isLate: isLate) }
        case .log(let event): member.actions.append(.log(event))
        }
    }

    /// Has storage set this server's files aside, so that it can fetch the history of `server`.
    private mutating func join(_ other: HistorySummary, of server: ServerID) {
        // An empty server finishes its attempt to follow first, so that two recovered members do not take turns.
        let isBusy = member.isEmpty && (role.phase == .learning && !member.server.role.hasQuorum)
        guard member.history.joining == nil, !member.storage.isStopping, !isBusy, let id = other.id else { return }
        member.history.beginJoining(other)
        member.elector.stopVoting()
        member.actions.log(
            .warning, "this server takes cluster id \(id) from server \(server), which has all of its intact data",
            .healing)
        endRole(for: .settling)
        member.storage.add(.leaveHistory)
    }

    private mutating func accepted(_ link: LinkID, _ port: PeerPort) {
        let now = member.now
        guard port != .election else { return member.elector.accepted(link, now: now) }
        if port == .quorum ? role.phase == .leading : role.learning?.value.relay != nil {
            role.withLearners { $0.accept(link, now: now) }
        } else if port == .observers {
            member.close(link, "this server is not a follower")
        } else if role.phase == .learning
            ? member.membership.pending != nil : role.phase == .looking || role.phase == .settling
        {
            member.earlyLinks.accept(link, &member.actions)
        } else {
            member.close(link, "this server does not lead")
        }
    }

    private mutating func closed(_ link: LinkID) {
        let now = member.now
        member.earlyLinks.closed(link)
        member.storage.cancelLogReads(of: link)
        member.snapshots.forget(link)
        role.withLearners { $0.closed(link, now: now) }
        role.asLeader { $0.refreshView(&member) }
        role.asLearner { $0.closed(link, now: now) }
    }

    // MARK: The members of an embedded ensemble

    /// The servers that are up to date, if this server leads and may propose.
    private var syncedServers: [ServerID]? {
        guard case .leading(let box) = role, box.value.hub.machine.takesProposals else { return nil }
        return box.value.hub.machine.syncedServers
    }

    private mutating func answered(_ bytes: Span<UInt8>, on link: LinkID) {
        let synced = syncedServers
        guard !member.storage.isStopping else { return }
        restart(with: keeper?.received(bytes, on: link, synced: synced, &member))
    }

    private mutating func restart(with roster: MemberRoster?) {
        guard let roster, !member.storage.isStopping else { return }
        stop()
        member.actions.append(.restart(roster))
    }

    // MARK: Storage

    private mutating func dispatchStorage() {
        while true {
            if member.storage.isAboutToChangeHistory, !member.snapshots.replacesHistory {
                member.snapshots.abandon(&member.storage)
            }
            guard let begun = member.storage.dispatch(now: member.now) else { return }
            guard begun == .replacement else { continue }
            member.snapshots.replaceHistory(now: member.now)
            _ = makeSnapshot()
        }
    }

    private mutating func makeSnapshot() -> Bool {
        guard let progress = member.makeSnapshot(isLeading: role.phase == .leading) else { return false }
        role.withLearners { $0.tell(progress, now: member.now) }
        return true
    }

    /// Closes storage during shutdown, once all accepted writes are on disk.
    private mutating func closeStorage() -> Bool {
        guard member.storage.isStopping, !member.storage.isClosed, member.isAtRest else { return false }
        member.storage.close()
        return true
    }

    private mutating func stored(_ report: StorageReport) {
        let now = member.now
        if report.endsStep { member.storage.stepDone(now: now) }
        switch report {
        case .appended(let receipt, let isSnapshotDue, let replay, let space):
            let treeBytes = member.server.tree.snapshotBytes
            if let space { member.snapshots.logSize.measured(space, treeBytes: treeBytes, now: now, &member.actions) }
            member.snapshots.synced(replay: replay, isDue: isSnapshotDue, treeBytes: treeBytes)
            synced(receipt)
        case .acceptedEpochSaved(let epoch):
            member.log.savedAcceptedEpoch(epoch)
            healing.savedEpoch(&member)
            role.asLeader { $0.hub.machine.savedAcceptedEpoch(now: now) }
            role.asLearner { $0.machine.savedAcceptedEpoch(now: now) }
        case .currentEpochSaved(let epoch):
            member.log.savedCurrentEpoch(epoch)
            member.history.floor.adopted(epoch)
            healing.savedEpoch(&member)
            if member.isHealing {
                healing.healed("has recovered its data", &member)
                // If the leader was lost meanwhile, the election began while this server could not vote. Restart it
                // with a real vote.
                if role.phase == .looking, member.candidacy.decision == nil { startElection() }
            }
            role.asLeader { $0.hub.machine.savedCurrentEpoch(now: now) }
            role.asLearner { $0.savedCurrentEpoch(&member) }
        case .reloaded(let tree, let warnings):
            for warning in warnings { member.actions.log(.warning, warning) }
            member.server.replace(tree)
            member.log.truncate(to: tree.lastProcessed)
            leave(role.asLearner { $0.truncated(&member) })
        case .notCut: role.asLearner { $0.machine.truncationFailed(now: now) }
        case .snapshot(let report, let serial):
            guard member.stored(report, serial: serial) else { return }
            member.log.installedSnapshot()
            if member.history.replaced(by: leaderID, knowsIDs: role.learning?.value.machine.offer != nil) {
                member.actions.log(.info, "this server has replaced its tree with the leader's", .healed)
            }
            role.asLearner { $0.machine.snapshotWritten(now: now) }
        case .historyRead(let link, let proposals):
            member.storage.historyRead()
            role.withLearners { $0.machine.historyRead(link, proposals: proposals, now: now) }
        case .purged(let names):
            member.storage.purged()
            if !names.isEmpty { member.actions.log(.info, "purged \(names.count) old files") }
        case .beganHealing(let aside): healing.beganHealing(aside: aside, &member)
        case .filledHoles(let data, let tree): healing.filledHoles(data, tree, &member)
        case .leftHistory(let tree, let keptIn): healing.leftHistory(tree, keptIn: keptIn, &member)
        case .foundEntries(let entries): healing.found(entries, &member)
        case .historySaved: break
        }
    }

    // MARK: Between roles

    private mutating func start() {
        member.storage.tick(now: member.now)
        guard role.phase != .alone else { return member.actions.append(.roleChanged(.standalone)) }
        member.server.stopServing(at: member.moment)
        if case let timeout = member.options.leaderTimeoutMilliseconds,
            (1..<Self.shortestTimeoutMilliseconds).contains(timeout)
        {
            member.actions.log(
                .warning, "conclave.leaderTimeout is \(timeout) ms: any pause that long causes an election")
        }
        beginLooking()
    }

    private mutating func stop() {
        guard !member.storage.isStopping else { return }
        member.storage.stop()
        if role.phase != .alone { endRole(for: .stopped) }
    }

    /// Ends the role unless `reason` is `nil`. A new election begins once storage has finished any change to the
    /// history.
    private mutating func leave(_ reason: String?) {
        guard let reason else { return }
        member.actions.log(.warning, reason, .roleLost)
        endRole(for: .settling)
    }

    private mutating func endRole(for next: ReplicaRole) {
        let isStopping = member.storage.isStopping
        member.noteCommitted(onDisk: isStopping)
        noteLeaderContact()
        member.server.metrics.stoppedServing(now: member.now)
        role.asLeader { $0.hub.end(&member) }
        role.asLearner { $0.end(&member) }
        let learner = exchange(&role, with: next).learning?.value.machine
        if member.candidacy.designated != member.options.myID { member.earlyLinks.close(&member.actions) }
        // The advice may give up data, so only time without a leader counts towards it.
        if learner?.hasNotReachedLeader == false, member.isHealing {
            member.history.alarm.awaitHealing(member.options, now: member.now)
        }
        member.candidacy.ended(
            following: learner?.leader, hasReached: learner?.hasNotReachedLeader != true, now: member.now)
        member.stopServing()
        member.server.dropInFlight(after: member.log.lastLogged)
        member.actions.append(.roleChanged(.none))
    }

    /// Advances a server that has no role, by starting an election or taking the elected role. Returns whether anything
    /// happened.
    private mutating func seekRole() -> Bool {
        if role.phase == .settling, !member.storage.changesHistory {
            settle()
        } else if role.phase != .looking || !member.storage.isIdle || member.history.isSuperseded {
            return false
        } else if let (leader, state) = member.candidacy.takeDecision(now: member.now) {
            endReadOnly()
            member.commit(through: member.log.lastLogged)
            member.server.metrics.elected(now: member.now)
            if state == .leading {
                role = .leading(.init(Leading(&member)))
            } else {
                member.earlyLinks.close(&member.actions)
                role = .learning(
                    .init(Learning(from: leader, as: state == .observing ? .observer : .participant, member)))
            }
        } else if member.candidacy.mayStandAgain(now: member.now) {
            startElection()
        } else {
            return false
        }
        return true
    }

    /// Reloads the tree if needed. Otherwise accepts a designated leader or starts an election. A wrong designation
    /// only costs time, because every leader still needs a quorum's promises.
    private mutating func settle() {
        if member.log.takeReload() { return member.storage.add(.reload(truncatingTo: nil)) }
        let next = member.candidacy.designated.take()
        guard let next, !member.isHealing, !member.history.isSuperseded else { return beginLooking() }
        role = .looking(readOnlyAt: nil)
        member.elector.designate(
            leader: next, zxid: member.log.lastLogged, peerEpoch: member.log.currentEpoch, now: member.now)
    }

    private mutating func beginLooking() {
        member.actions.log(.info, "starting an election", .looking)
        member.server.metrics.beganLooking(now: member.now)
        startElection()
    }

    private mutating func startElection() {
        let (now, wait) = (member.now, max(Self.leastReadOnlyWaitMilliseconds, member.options.tickMilliseconds))
        role = .looking(readOnlyAt: member.server.options.readOnlyMode ? now.advanced(byMilliseconds: wait) : nil)
        let (lostLeader, standsAside) = member.candidacy.enterElection(isDiskSlow: member.isTooSlowToLead, now: now)
        member.elector.report(member.delays, lastWrite: member.lastWrite)
        member.elector.start(
            zxid: member.log.lastLogged, currentEpoch: member.log.currentEpoch, lostLeader: lostLeader,
            standsAside: standsAside, now: now)
    }

    private mutating func tickLooking() {
        let now = member.now
        if case .looking(let readOnlyAt?) = role, now >= readOnlyAt {
            role = .looking(readOnlyAt: nil)
            member.serveReadOnly()
        }
        if member.candidacy.isElected, let reason = member.checkHealth() {
            member.actions.log(.warning, "this server does not lead although it was elected: " + reason)
            member.earlyLinks.close(&member.actions)
            startElection()
            member.candidacy.ended(now: now)
        }
        if healing.tick(&member) { return role = .settling }
        if member.history.alarm.takeAlert(now: now) { member.advise() }
    }

    /// Leaves read-only mode and disconnects its clients, so that they reconnect to a server that can serve them.
    private mutating func endReadOnly() {
        if role.phase == .looking { role = .looking(readOnlyAt: nil) }
        guard member.server.role == .readOnly else { return }
        member.server.stopServing(at: member.moment)
        member.actions.append(.roleChanged(.none))
    }
}
