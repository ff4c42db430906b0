import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// The role of a follower or an observer: joins a ``LearnerMachine`` to clients, log and disk.
struct Learning: Sendable {
    /// How many dials (about half a second) an observer spends on followers before it also tries the leader. Followers
    /// may not be serving yet when the observer learns who leads.
    private static let followerTries = 8

    var machine: LearnerMachine
    /// The observers that this follower serves in order to relieve the leader (`observerMasterPort`).
    var relay: LearnerHub?
    private var link: LinkID?
    /// The connection from which nothing is read at the moment.
    private var pausedLink: LinkID?
    /// Flow control for forwarded writes. It is used only with a Conclave leader, which turns every write into a
    /// transaction.
    private var forwards: ForwardQueue?
    /// The designated leader of the reconfiguration that the next commit activates.
    private var activating: ServerID?
    /// An empty array that is reused between steps to avoid allocations.
    private var spareActions: [LearnerAction] = []

    init(from leader: ServerID, as role: EnsembleMember.Role, _ member: Member) {
        machine = Self.machine(from: leader, as: role, wantsSnapshotIn: nil, member)
        pulsed(leader, member)
    }

    private static func machine(
        from leader: ServerID, as role: EnsembleMember.Role, wantsSnapshotIn: Int64?, _ member: Member
    ) -> LearnerMachine {
        var options = member.options
        // Lengthen the redial interval only if heartbeats would detect the leader's death in the meantime.
        if options.leaderTimeoutMilliseconds > 0,
            member.elector.monitor.settings(of: leader)?.leaderTimeoutMilliseconds ?? 0 > 0
        {
            options.connectRetryMilliseconds =
                min(options.connectRetryMilliseconds, 60_000) * member.candidacy.backOff(toward: leader)
        }
        return LearnerMachine(
            options: options, role: role, leader: leader, acceptedEpoch: member.log.acceptedEpoch,
            currentEpoch: member.log.currentEpoch, lastZxid: member.log.lastLogged, wantsSnapshotIn: wantsSnapshotIn,
            configuration: member.membership.configuration,
            // A server that has not skipped epochs yet must not complete the leader's quorum.
            hasForgotten: member.isHealing || member.history.floor.mustSkip,
            own: member.elector.greeting == nil ? nil : member.history.own(digest: member.digest),
            moves: member.knownMoves, now: member.now)
    }

    /// Closes all connections. Observers are first sent the pending commits, which may designate the next leader.
    mutating func end(_ member: inout Member) {
        if let link {
            member.close(link, "the role has ended")
            if machine.master != machine.leader { member.candidacy.abandonedFollower = machine.master }
        }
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

    /// Handles a completed dial, which may have been started for an earlier role.
    /// - Returns: whether the connection is still needed.
    mutating func dialled(_ server: ServerID, _ link: LinkID, now: Instant) -> Bool {
        guard server == machine.master, machine.isConnecting, self.link == nil else { return false }
        self.link = link
        machine.connected(now: now)
        return true
    }

    mutating func dialFailed(_ server: ServerID, reason: String, now: Instant) {
        if server == machine.master { machine.connectFailed(reason: reason, now: now) }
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

    /// Tells the machine that the server which it dials answers pulses, if it does. The leader's pulses say nothing
    /// about a follower from which an observer learns.
    mutating func pulsed(_ server: ServerID, _ member: Member) {
        guard server == machine.master ?? machine.leader, let settings = member.elector.monitor.settings(of: server)
        else { return }
        machine.leaderPulsed(timeoutMilliseconds: settings.leaderTimeoutMilliseconds, now: member.now)
    }

    /// Dials the leader. If `observerMasterPort` is set, an observer first tries the followers in turn.
    private mutating func dial(_ member: inout Member) {
        let (configuration, attempt) = (member.membership.configuration, member.candidacy.countDial())
        let followers = configuration.members.filter {
            $0.role == .participant && $0.id != machine.leader && $0.id != member.candidacy.abandonedFollower
        }
        let turn = followers.isEmpty ? 0 : attempt % (followers.count + (attempt < Self.followerTries ? 0 : 1))
        guard machine.role == .observer, turn < followers.count, let port = member.options.observerPort else {
            machine.master = machine.leader
            let addresses = configuration.member(machine.leader)?.addresses.map {
                PeerAddress(host: $0.host, port: $0.quorumPort)
            }
            return member.actions.append(.link(.dial(.quorum, machine.leader, addresses ?? [])))
        }
        // The offset by server id spreads the observers over the followers.
        let follower = followers[(Int(member.options.myID.rawValue & 0xFFFF) + turn) % followers.count]
        machine.master = follower.id
        let addresses = follower.addresses.map { PeerAddress(host: $0.host, port: port) }
        member.actions.append(.link(.dial(.observers, follower.id, addresses)))
    }

    // MARK: Disk and time

    private var isPaused: Bool { pausedLink != nil && pausedLink == link }

    /// Pauses reading from the leader while the disk is behind. The leader buffers its packets meanwhile.
    mutating func applyBackPressure(_ member: inout Member) {
        let isBehind = member.storage.backlog.bytes + machine.waitingBytes >= member.options.diskBacklogBytes
        guard let link, isBehind != isPaused else { return }
        pausedLink = isBehind ? link : nil
        if isBehind { machine.paused() } else { machine.resumed(now: member.now) }
        member.actions.append(.link(.setReading(link, !isBehind)))
    }

    func nextDeadline(_ member: Member) -> Instant {
        let deadline = min(machine.nextDeadline, relay?.machine.nextDeadline ?? .distantFuture)
        return min(deadline, min(stallDeadline(member), touchesDue(member.server)))
    }

    /// When to report active sessions although no PING has asked for them. The leader counts a session's timeout from
    /// the report, so a late report makes the session end late. An Apache leader gets no such reports, because it
    /// expires sessions only once per tick.
    @inline(__always)
    private func touchesDue(_ server: borrowing ServerMachine) -> Instant {
        machine.leaderRevalidation >= .confirmed ? server.forwarder.touchesDue : .distantFuture
    }

    /// When to stop serving because the disk has been behind for `syncLimit`, so that clients move to another server.
    private func stallDeadline(_ member: Member) -> Instant {
        guard isPaused, let since = member.storage.backlog.waitsSince, machine.isServing else { return .distantFuture }
        return since.advanced(byMilliseconds: member.options.syncMilliseconds)
    }

    /// - Returns: why the role ends, if it does.
    mutating func tick(_ member: Member) -> String? {
        let now = member.now
        // Always commit one step per tick, so that reads cannot starve commits.
        machine.takeMore(now: now)
        if now >= machine.nextDeadline {
            let roundTrip = member.elector.monitor.roundTripMilliseconds(to: machine.leader)
            machine.tick(now: now, extraBeats: member.extraBeats(roundTripMilliseconds: roundTrip))
        }
        if let deadline = relay?.machine.nextDeadline, now >= deadline {
            let heardAt = machine.leaderHeardAt
            relay?.machine.leaderWasHeard(at: heardAt)
            relay?.machine.tick(now: now)
        }
        guard now >= stallDeadline(member) else { return nil }
        return
            "stopped following the leader: disk stall: a write has waited \(member.options.syncMilliseconds) ms for its sync"
    }

    /// The leader's history and epoch are durable. A pending reconfiguration from an older epoch that this leader does
    /// not know can never commit, so it is discarded.
    mutating func savedCurrentEpoch(_ member: inout Member) {
        if let version = member.membership.pending?.version, version >> 32 < member.log.currentEpoch,
            machine.announced?.version != version
        {
            member.expect(member.membership.configuration)
        }
        machine.savedCurrentEpoch(now: member.now)
    }

    /// Compares digests after a truncation, because the two histories may have diverged before the truncation point.
    /// - Returns: the reason to end the role, if there is one.
    mutating func truncated(_ member: inout Member) -> String? {
        if let offer = machine.offer, offer.shared == member.log.lastLogged, let theirs = offer.digest,
            let digest = member.digest, digest != theirs, let reason = markTreeCorrupt(&member)
        {
            return reason
        }
        machine.truncated(now: member.now)
        return nil
    }

    /// Treats a digest mismatch as local corruption, unless this leader supplied the tree or lacks cluster ids. An
    /// Apache server's digest can go wrong when it catches up under load.
    func markTreeCorrupt(_ member: inout Member) -> String? {
        machine.offer != nil && machine.leader != member.history.donor ? member.markTreeCorrupt() : nil
    }

    // MARK: A turn

    /// - Parameter mayCommitMore: whether the caller had no other work in this step, so that postponed commits may
    ///   proceed.
    mutating func step(_ member: inout Member, mayCommitMore: Bool) -> RoleStep {
        machine.commitStep = member.commitStep
        let asked = member.server.takeLeaderCalls()
        let calls = forwards?.pass(asked, now: member.now) ?? asked
        for call in calls {
            switch call {
            case .request(let request, let identities): machine.forward(request, identities: identities)
            case .revalidate(let session, let timeout, let purpose):
                machine.revalidate(session, timeoutMilliseconds: timeout, purpose: purpose)
            case .touch(let touch): machine.sendHeartbeat([touch])
            }
        }
        if member.now >= touchesDue(member.server) { machine.sendHeartbeat(member.server.takeTouches()) }
        var actions = exchange(&spareActions, with: [])
        machine.takeActions(into: &actions)
        for action in actions {
            if let reason = perform(action, &member) { return .ended(reason) }
            // Check after every action, so that a server with a corrupt tree neither begins to serve nor acknowledges
            // more.
            if member.server.takeDigestMismatch(), let reason = markTreeCorrupt(&member) { return .ended(reason) }
        }
        let moved = serveObservers(&member) || !calls.isEmpty || !actions.isEmpty
        if !actions.isEmpty { actions.removeAll(keepingCapacity: true) }
        spareActions = actions
        // Without a pending reconfiguration this server cannot become the designated leader, so close connections that
        // expected it to.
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
        case .askForPulse: member.elector.ask(machine.master ?? machine.leader, now: now)
        case .saveAcceptedEpoch(let epoch): member.promise(epoch)
        case .saveCurrentEpoch(let epoch): member.adoptEpoch(epoch, trail: machine.offer?.trail)
        case .saveClaim(let claim):
            member.updateHistory { $0.claim = claim }
            relay?.machine.announce(claim)
        case .keep(let divergence): member.actions.append(.log(member.history.keep(divergence)))
        case .nameHistory: member.updateHistory { $0.rename() }
        case .otherHistory(let id): member.met(id, of: machine.leader)
        case .truncate(let zxid): member.storage.add(.reload(truncatingTo: zxid))
        case .beginSnapshot: beginSnapshot(&member)
        case .loadSnapshot(let batch): member.server.withTree { batch.load(into: &$0) }
        case .endSnapshot(let zxid): endSnapshot(zxid, &member)
        case .apply(let proposal):
            member.server.enqueue(proposal)
            member.server.committed(through: proposal.zxid, at: moment)
            member.log.appendToSnapshot(proposal)
        case .writeSnapshot: member.storage.add(.replaceHistory)
        case .digestsHold(let zxid): member.server.withTree { $0.ignoreDigests(through: zxid) }
        case .announced(let next) where member.membership.isDisplaced(by: next),
            .adopt(let next) where member.membership.isDisplaced(by: next):
            return "stopped following the leader: its list gives this server's id to another replica"
        case .announced(let next): if next.version > member.membership.configuration.version { member.expect(next) }
        case .adopt(let next):
            member.adopt(next)
            relay?.machine.adopted(next)
        case .startServing(let epoch): serve(in: epoch, &member)
        case .pingReceived:
            member.candidacy.grantLease(now: now)
            machine.answerPing(member.server.takeTouches())
        case .heartbeatDue: machine.sendHeartbeat(member.server.takeTouches())
        case .syncAnswered:
            if let observer = member.server.syncAnswered(at: moment) {
                relay?.machine.answerSync(on: LinkID(rawValue: observer))
            }
        case .revalidated(let session, let isValid):
            guard let told = member.server.revalidated(session, isValid: isValid, at: moment) else { break }
            let answer = RevalidationAnswer(session: session, isValid: told.isValid)
            relay?.machine.answer(answer, on: LinkID(rawValue: told.observer), now: now)
        case .moved(let move):
            member.moves.count = move.count
            member.server.moved(move.session)
        case .startOver(let epoch):
            if let old = link.take() { member.close(old, "reconnecting to fetch a snapshot") }
            machine = Self.machine(from: machine.leader, as: machine.role, wantsSnapshotIn: epoch, member)
            pulsed(machine.leader, member)
        case .designated(let next): member.candidacy.designated = next
        case .lookAgain(let reason, let memoryIsStale):
            if memoryIsStale { member.log.requireReload() }
            return "stopped following the leader: " + reason
        case .log(let event): member.actions.append(.log(event))
        }
        return nil
    }

    /// Empties the tree to load the leader's snapshot. Memory now differs from the disk until the new tree is written.
    /// A local snapshot in progress is abandoned, because it would mix the two trees.
    private func beginSnapshot(_ member: inout Member) {
        member.server.closeKeptConnections()
        member.log.requireReload()
        member.snapshots.abandon(&member.storage)
        member.server.dropInFlight(after: .zero)
        member.server.withTree { $0.beginLoading() }
    }

    private func endSnapshot(_ zxid: Zxid, _ member: inout Member) {
        for problem in member.server.withTree({ $0.finishLoading(zxid: zxid, digest: nil) }) {
            member.actions.log(.warning, "the leader's snapshot: \(problem)")
        }
        // Apache's snapshots are fuzzy, so digest checks are suspended until `digestsHold` says where they can resume.
        member.server.withTree { $0.ignoreDigests(through: Zxid(rawValue: .max)) }
        member.log.replace(endingAt: zxid)
    }

    private mutating func serve(in epoch: Int64, _ member: inout Member) {
        let role: ServingRole = machine.role == .observer ? .observer : .follower
        if machine.leaderRevalidation >= .confirmed {
            var window = SendWindow(leastBytes: member.options.sendWindowBytes)
            window.setRoundTrip(milliseconds: member.elector.roundTripMilliseconds)
            forwards = ForwardQueue(window: window)
        }
        member.history.joined(machine.offer?.trail)
        // A leader without support for cluster ids sends none. Remember its other followers' id, in order to propose it
        // later.
        if machine.offer == nil, member.history.claim.settledID == nil, let id = member.elector.establishedID {
            member.updateHistory { $0.claim = .proposed(id, epoch: epoch) }
        }
        member.recordSoleVoter()
        member.moves = machine.firstMove.map { MoveCount(epoch: epoch, count: $0.count) } ?? .unknown
        member.serve(
            as: role, in: epoch, pingMilliseconds: machine.pingMilliseconds,
            leaderRevalidation: machine.leaderRevalidation, isRelayed: machine.master != machine.leader,
            hasMissedNoMove: machine.firstMove?.hasMissedNone == true)
        member.actions.log(.info, "this server follows server \(machine.leader) in epoch \(epoch)", .following)
        if member.options.observerPort != nil, role == .follower {
            let relaying = LeaderMachine(
                relayingIn: epoch, revalidation: machine.leaderRevalidation, options: member.options,
                configuration: member.membership.configuration, lastZxid: member.server.tree.lastProcessed,
                history: member.log.recent, naming: member.makeIDAgreement(), now: member.now)
            relay = LearnerHub(relaying)
        }
        member.actions.append(.roleChanged(role))
    }

    /// Performs the actions of the relay that serves observers. A relay never commits, stores or steps down.
    /// - Returns: whether there were any actions.
    private mutating func serveObservers(_ member: inout Member) -> Bool {
        guard let actions = relay?.machine.takeActions() else { return false }
        for action in actions {
            switch action {
            case .forwarded(let link, let request, let identities):
                member.server.relay(.request(request, identities), of: link.rawValue)
            case .revalidate(let link, let session, let timeout, let purpose):
                if purpose == .reconnect { member.server.metrics.revalidations += 1 }
                member.server.relay(
                    .revalidate(session, timeoutMilliseconds: timeout, purpose: purpose), of: link.rawValue)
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
                // The result can be ignored, because the tree itself counts the nodes that it cannot insert.
                _ = tree.loadNode(
                    path: span.extracting(node.path), data: data, aclKey: node.aclKey, stat: node.stat)
            }
        }
    }
}
