import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// The role of a follower or an observer: joins a ``LearnerMachine`` to clients, log and disk.
struct Learning: Sendable {
    /// How often an observer dials followers before the leader has its turn, too: half a second. Followers may need longer to begin
    /// than the observer to find out who leads.
    private static let followerTries = 8

    var machine: LearnerMachine
    /// Observers that hang on this follower, so that the leader has fewer to serve (`observerMasterPort`).
    var relay: LearnerHub?
    /// Whom it has dialled last, and the connection to that server.
    private var master: ServerID?
    private var link: LinkID?
    /// The connection from which nothing is read at the moment.
    private var pausedLink: LinkID?
    /// Under one of Conclave's leaders, which make a transaction of every write.
    private var forwards: ForwardQueue?
    /// Who leads under the configuration that the next commit brings into force.
    private var activating: ServerID?
    /// Kept for its memory.
    private var spareActions: [LearnerAction] = []

    init(from leader: ServerID, as role: EnsembleMember.Role, _ member: Member) {
        machine = Self.machine(from: leader, as: role, wantsSnapshotIn: nil, member)
        pulsed(leader, member)
    }

    private static func machine(
        from leader: ServerID, as role: EnsembleMember.Role, wantsSnapshotIn: Int64?, _ member: Member
    ) -> LearnerMachine {
        var options = member.options
        // Only a leader that is watched meanwhile may be dialled for long.
        if options.leaderTimeoutMilliseconds > 0,
            member.elector.monitor.settings(of: leader)?.leaderTimeoutMilliseconds ?? 0 > 0
        {
            options.connectRetryMilliseconds =
                min(options.connectRetryMilliseconds, 60_000) * member.candidacy.backOff(toward: leader)
        }
        return LearnerMachine(
            options: options, role: role, leader: leader, acceptedEpoch: member.log.acceptedEpoch,
            currentEpoch: member.log.currentEpoch, lastZxid: member.log.lastLogged, wantsSnapshotIn: wantsSnapshotIn,
            configuration: member.membership.configuration, hasForgotten: member.isHealing,
            own: member.elector.greeting == nil ? nil : member.lineage.own(digest: member.digest), now: member.now)
    }

    /// The observers hear of what was committed before their connections are closed: it may name who leads next.
    mutating func end(_ member: inout Member) {
        if let link { member.close(link, "the role has ended") }
        for action in relay?.machine.takeActions() ?? [] {
            switch action {
            case .send(let link, let bytes), .sendLater(let link, let bytes):
                member.actions.append(.link(.send(link, bytes)))
            default: break
            }
        }
        relay?.end(&member)
    }

    // MARK: Connections

    /// A dial may take longer than the role that it was made for.
    /// - Returns: whether the connection is wanted.
    mutating func dialled(_ server: ServerID, _ link: LinkID, now: Instant) -> Bool {
        guard server == master, machine.isConnecting, self.link == nil else { return false }
        self.link = link
        machine.connected(now: now)
        return true
    }

    mutating func dialFailed(_ server: ServerID, reason: String, now: Instant) {
        if server == master { machine.connectFailed(reason: reason, now: now) }
    }

    mutating func received(_ bytes: Span<UInt8>, on link: LinkID, now: Instant) {
        if link == self.link {
            machine.received(bytes, now: now)
        } else {
            relay?.machine.received(bytes, on: link, now: now)
        }
    }

    mutating func closed(_ link: LinkID, now: Instant) {
        guard link == self.link else { return }
        self.link = nil
        machine.closed(now: now)
    }

    /// Tells the machine that its leader answers pulses, if it does.
    mutating func pulsed(_ server: ServerID, _ member: Member) {
        guard server == machine.leader, let settings = member.elector.monitor.settings(of: server) else { return }
        machine.leaderPulsed(timeoutMilliseconds: settings.leaderTimeoutMilliseconds, now: member.now)
    }

    /// Dials the leader; before it, for an observer that may, the followers in turn.
    private mutating func dial(_ member: inout Member) {
        let (configuration, attempt) = (member.membership.configuration, member.candidacy.countDial())
        let followers = configuration.members.filter { $0.role == .participant && $0.id != machine.leader }
        let turn = followers.isEmpty ? 0 : attempt % (followers.count + (attempt < Self.followerTries ? 0 : 1))
        guard machine.role == .observer, turn < followers.count, let port = member.options.observerPort else {
            master = machine.leader
            let addresses = configuration.member(machine.leader)?.addresses.map {
                PeerAddress(host: $0.host, port: $0.quorumPort)
            }
            return member.actions.append(.link(.dial(.quorum, machine.leader, addresses ?? [])))
        }
        // Observers begin with different ones.
        let follower = followers[(Int(member.options.myID.rawValue & 0xFFFF) + turn) % followers.count]
        master = follower.id
        let addresses = follower.addresses.map { PeerAddress(host: $0.host, port: port) }
        member.actions.append(.link(.dial(.observers, follower.id, addresses)))
    }

    // MARK: Disk and time

    private var isPaused: Bool { pausedLink != nil && pausedLink == link }

    /// Stops reading from the leader while the disk is behind. The leader then keeps what it has to say.
    mutating func applyBackPressure(_ member: inout Member) {
        let isBehind = member.storage.backlog.bytes + machine.waitingBytes >= member.options.diskBacklogBytes
        guard let link, isBehind != isPaused else { return }
        pausedLink = isBehind ? link : nil
        if isBehind { machine.paused() } else { machine.resumed(now: member.now) }
        member.actions.append(.link(.setReading(link, !isBehind)))
    }

    func nextDeadline(_ member: Member) -> Instant {
        min(min(machine.nextDeadline, relay?.machine.nextDeadline ?? .distantFuture), stallDeadline(member))
    }

    /// A disk that is behind by `syncLimit` is of no use to clients: they find another server.
    private func stallDeadline(_ member: Member) -> Instant {
        guard isPaused, let since = member.storage.backlog.waitsSince, machine.isServing else { return .distantFuture }
        return since.advanced(byMilliseconds: member.options.syncMilliseconds)
    }

    /// - Returns: why the role ends, if it does.
    mutating func tick(_ member: Member) -> String? {
        let now = member.now
        // One step in any case: reads must not keep commits from getting on.
        machine.takeMore(now: now)
        if now >= machine.nextDeadline {
            let roundTrip = member.elector.monitor.roundTripMilliseconds(to: machine.leader)
            machine.tick(now: now, extraBeats: member.extraBeats(roundTripMilliseconds: roundTrip))
        }
        if let deadline = relay?.machine.nextDeadline, now >= deadline { relay?.machine.tick(now: now) }
        guard now >= stallDeadline(member) else { return nil }
        return "follows no longer: disk stall: a write has waited \(member.options.syncMilliseconds) ms for its sync"
    }

    /// The leader's history is on the disk. An older change of which that leader knows nothing will never be committed.
    mutating func savedCurrentEpoch(_ member: inout Member) {
        if let version = member.membership.pending?.version, version >> 32 < member.log.currentEpoch,
            machine.announced?.version != version
        {
            member.expect(member.membership.configuration)
        }
        machine.savedCurrentEpoch(now: member.now)
    }

    /// The two histories may have parted in front of the cut.
    /// - Returns: why the role ends, if it does.
    mutating func truncated(_ member: inout Member) -> String? {
        if let offer = machine.offer, offer.shared == member.log.lastLogged, let theirs = offer.digest,
            let digest = member.digest, digest != theirs, let reason = distrustTree(&member)
        {
            return reason
        }
        machine.truncated(now: member.now)
        return nil
    }

    /// A leader without ids is not believed: Apache's server loses count of its digest when it catches up under load.
    func distrustTree(_ member: inout Member) -> String? {
        machine.offer != nil && machine.leader != member.lineage.donor ? member.distrustTree() : nil
    }

    // MARK: A turn

    /// - Parameter mayCommitMore: nothing else has moved in this step.
    mutating func step(_ member: inout Member, mayCommitMore: Bool) -> RoleStep {
        machine.commitStep = member.commitStep
        let asked = member.server.takeLeaderCalls()
        let calls = forwards?.pass(asked, now: member.now) ?? asked
        for call in calls {
            switch call {
            case .request(let request, let identities): machine.forward(request, identities: identities)
            case .revalidate(let session, let timeout, let isPing):
                machine.revalidate(session, timeoutMilliseconds: timeout, isPing: isPing)
            }
        }
        var actions = exchange(&spareActions, with: [])
        machine.takeActions(into: &actions)
        for action in actions {
            if let reason = perform(action, &member) { return .ended(reason) }
            // Before it begins to serve, or acknowledges more.
            if member.server.takeDigestMismatch(), let reason = distrustTree(&member) { return .ended(reason) }
        }
        let moved = serveObservers(&member) || !calls.isEmpty || !actions.isEmpty
        if !actions.isEmpty { actions.removeAll(keepingCapacity: true) }
        spareActions = actions
        // The change of the ensemble has left the leader where it was.
        if case nil = member.membership.pending { member.earlyLinks.close(&member.actions) }
        guard !moved, mayCommitMore, machine.hasMoreToTake, !member.server.connections.budget.isSpent else {
            return moved ? .moved : .idle
        }
        machine.takeMore(now: member.now)
        return .moved
    }

    /// - Returns: why the role ends, if it does.
    private mutating func perform(_ action: LearnerAction, _ member: inout Member) -> String? {
        let (moment, now) = (member.moment, member.now)
        switch action {
        case .append(let proposal):
            forwards?.cameBack(proposal.header, now: now)
            member.server.metrics.arrived(proposal.header, as: member.server.role, at: moment.wall)
            member.server.enqueue(proposal)
            member.append(proposal)
        case .commit(let zxid):
            var (relayed, relays) = ([Proposal](), relay != nil)
            member.commit(through: zxid) { if relays { relayed.append($0) } }
            let leader = activating.take()
            relay?.machine.relay(relayed, activating: leader, now: now)
        case .activates(let leader): activating = leader
        case .connect: dial(&member)
        case .send(let bytes): if let link { member.actions.append(.link(.send(link, bytes))) }
        case .askForPulse: member.elector.ask(machine.leader, now: now)
        case .saveAcceptedEpoch(let epoch): member.promise(epoch)
        case .saveCurrentEpoch(let epoch): member.adoptEpoch(epoch, trail: machine.offer?.trail)
        case .saveClaim(let claim):
            member.updateLineage { $0.claim = claim }
            relay?.machine.announce(claim)
        case .keep(let parting): member.actions.append(.log(member.lineage.keep(parting)))
        case .nameHistory: member.updateLineage { $0.rename() }
        case .otherHistory(let id): member.met(id, of: machine.leader)
        case .truncate(let zxid): member.storage.add(.reload(cuttingTo: zxid))
        case .beginSnapshot: beginSnapshot(&member)
        case .loadSnapshot(let batch): member.server.withTree { batch.load(into: &$0) }
        case .endSnapshot(let zxid): endSnapshot(zxid, &member)
        case .apply(let proposal):
            member.server.enqueue(proposal)
            member.server.committed(through: proposal.zxid, at: moment)
            member.log.appendToSnapshot(proposal)
        case .writeSnapshot: member.storage.add(.replaceHistory)
        case .digestsHold(let zxid): member.server.withTree { $0.ignoreDigests(through: zxid) }
        case .announced(let next): if next.version > member.membership.configuration.version { member.expect(next) }
        case .adopt(let next):
            member.adopt(next)
            relay?.machine.adopted(next)
        case .startServing(let epoch): serve(in: epoch, &member)
        case .pingReceived:
            member.candidacy.grantLease(now: now)
            machine.answerPing(member.server.takeTouches())
        case .signOfLifeDue: machine.giveSignOfLife(member.server.takeTouches())
        case .syncAnswered:
            if let observer = member.server.syncAnswered(at: moment) {
                relay?.machine.answerSync(on: LinkID(rawValue: observer))
            }
        case .revalidated(let session, let isValid):
            guard let told = member.server.revalidated(session, isValid: isValid, at: moment) else { break }
            let answer = RevalidationAnswer(session: session, isValid: told.isValid)
            relay?.machine.answer(answer, on: LinkID(rawValue: told.observer), now: now)
        case .startOver(let epoch):
            if let old = link.take() { member.close(old, "reconnecting to fetch a snapshot") }
            machine = Self.machine(from: machine.leader, as: machine.role, wantsSnapshotIn: epoch, member)
            pulsed(machine.leader, member)
        case .designated(let next): member.candidacy.designated = next
        case .lookAgain(let reason, let memoryIsStale):
            if memoryIsStale { member.log.requireReload() }
            return "follows no longer: " + reason
        case .log(let event): member.actions.append(.log(event))
        }
        return nil
    }

    /// From here on memory is not what the disk has, until the tree has been written there. A snapshot of the old tree would go on
    /// with the new one.
    private func beginSnapshot(_ member: inout Member) {
        member.log.requireReload()
        member.snapshots.abandon(&member.storage)
        member.server.dropInFlight(after: .zero)
        member.server.withTree { $0.beginLoading() }
    }

    private func endSnapshot(_ zxid: Zxid, _ member: inout Member) {
        for problem in member.server.withTree({ $0.finishLoading(zxid: zxid, digest: nil) }) {
            member.actions.log(.warning, "the leader's snapshot: \(problem)")
        }
        // The reference's snapshots hold parts of what comes later; how far that goes is told afterwards.
        member.server.withTree { $0.ignoreDigests(through: Zxid(rawValue: .max)) }
        member.log.replace(endingAt: zxid)
    }

    private mutating func serve(in epoch: Int64, _ member: inout Member) {
        let role: ServingRole = machine.role == .observer ? .observer : .follower
        if machine.leaderConfirmsSessions {
            var window = SendWindow(leastBytes: member.options.sendWindowBytes)
            window.setRoundTrip(milliseconds: member.elector.roundTripMilliseconds)
            forwards = ForwardQueue(window: window)
        }
        member.lineage.joined(machine.offer?.trail)
        // A leader without ids tells none. That of its other followers is the one to propose later.
        if machine.offer == nil, member.lineage.claim.settledID == nil, let id = member.elector.establishedID {
            member.updateLineage { $0.claim = .proposed(id, epoch: epoch) }
        }
        member.noteCompany()
        member.serve(as: role, in: epoch, leaderConfirmsSessions: machine.leaderConfirmsSessions)
        member.actions.log(.info, "follows server \(machine.leader) in epoch \(epoch)", .following)
        if member.options.observerPort != nil, role == .follower {
            let relaying = LeaderMachine(
                relayingIn: epoch, confirmsSessions: machine.leaderConfirmsSessions, options: member.options,
                configuration: member.membership.configuration, lastZxid: member.server.tree.lastProcessed,
                history: member.log.recent, naming: member.makeNaming(), now: member.now)
            relay = LearnerHub(relaying)
        }
        member.actions.append(.roleChanged(role))
    }

    /// A relay decides nothing: it neither commits nor stores anything, and does not step down.
    /// - Returns: whether something was done.
    private mutating func serveObservers(_ member: inout Member) -> Bool {
        guard let actions = relay?.machine.takeActions() else { return false }
        for action in actions {
            switch action {
            case .forwarded(let link, let request, let identities):
                member.server.relay(.request(request, identities), of: link.rawValue)
            case .revalidate(let link, let session, let timeout, let isPing):
                if !isPing { member.server.metrics.revalidations += 1 }
                member.server.relay(
                    .revalidate(session, timeoutMilliseconds: timeout, isPing: isPing), of: link.rawValue)
            case .synchronised(let link, let id):
                member.server.metrics.synchronised(link)
                member.actions.log(.info, "observer \(id) is up to date and follows this server")
            default: relay?.perform(action, &member)
            }
        }
        return !actions.isEmpty
    }
}

extension SnapshotBatch {
    /// Puts the records into a tree that is being loaded.
    fileprivate func load(into tree: inout DataTree) {
        let span = bytes.span
        for record in records {
            switch record {
            case .session(let session):
                tree.loadSession(session.id, timeoutMilliseconds: session.timeoutMilliseconds)
            case .acl(let entry): tree.loadACL(key: entry.key, acl: entry.acl)
            case .node(let node):
                let data: Span<UInt8>? = if let range = node.data { span.extracting(range) } else { nil }
                // One that has no place is counted by the tree.
                _ = tree.loadNode(
                    path: span.extracting(node.path), data: data, aclKey: node.aclKey, stat: node.stat)
            }
        }
    }
}
