import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// The role of a leader: joins a ``LeaderMachine`` to clients, log and disk.
struct Leading: Sendable {
    private static let steppingDown = "stepping down as leader: "

    var hub: LearnerHub
    private(set) var proposalSizes = ProposalSizes()
    /// Whether this leader was elected without any data, and must announce that.
    private let beginsHistory: Bool
    /// The proposals that are held back until the pending reconfiguration is committed.
    private var afterChange: [Proposal] = []
    private var revalidationReplies = RevalidationReplies()
    /// Whether this step has added replies that wait for a PING. One PING at its end serves them all.
    private var needsPing = false
    /// The proposals of the current step. The array is reused to avoid allocations.
    private var batch: [Proposal] = []

    init(_ member: inout Member) {
        let (log, now) = (member.log, member.now)
        let machine = LeaderMachine(
            options: member.options, configuration: member.membership.configuration,
            lastSeen: member.membership.pending,
            acceptedEpoch: member.epochToExceed, currentEpoch: log.currentEpoch, lastZxid: log.lastLogged,
            history: log.recent, naming: member.makeIDAgreement(), moves: member.knownMoves, now: now)
        hub = LearnerHub(machine)
        beginsHistory = member.isEmpty && !member.history.floor.isTemporary
        for (link, bytes) in member.earlyLinks.take() {
            hub.accept(link, now: now)
            hub.machine.received(bytes.span, on: link, now: now)
        }
    }

    // MARK: A turn

    /// - Parameter mayCommitMore: whether the caller had no other work in this step, so that postponed commits may
    ///   proceed.
    mutating func step(_ member: inout Member, mayCommitMore: Bool) -> RoleStep {
        hub.machine.commitStep = member.commitStep
        let actions = hub.machine.takeActions()
        for action in actions {
            if case .stepDown(let reason) = action { return .ended(Self.steppingDown + reason) }
            perform(action, &member)
        }
        var moved = answerAboutSessions(&member) || !actions.isEmpty
        // Answer the local clients' syncs that the lease covers, and extend the lease if a request has needed it.
        if let newest = member.server.leads(through: hub.machine.leadsThrough, at: member.moment) {
            hub.machine.confirmForSync(now: max(member.now, newest))
            moved = true
        }
        // A leader that is stepping down proposes nothing. Its clients' pending writes are dropped with their
        // connections.
        if hub.machine.takesProposals, member.diskTakesMore { fillBatch(&member) }
        if !batch.isEmpty { return propose(&member) }
        guard !moved, mayCommitMore, hub.machine.hasMoreToCommit, !member.server.connections.budget.isSpent else {
            return moved ? .moved : .idle
        }
        hub.machine.commitMore(now: member.now)
        return .moved
    }

    private mutating func fillBatch(_ member: inout Member) {
        guard afterChange.isEmpty else { return swap(&batch, &afterChange) }
        guard member.server.pipeline.hasProposals else { return }
        let now = member.now
        hub.machine.setRoundTrip(milliseconds: member.elector.roundTripMilliseconds)
        while let proposal = member.server.nextProposal(if: { hub.machine.admitsProposal(bytes: $0, now: now) }) {
            batch.append(proposal)
        }
    }

    /// Sends the batch to the local log and to the followers.
    private mutating func propose(_ member: inout Member) -> RoleStep {
        defer { batch.removeAll(keepingCapacity: true) }
        var next = hub.machine.nextZxid
        for index in batch.indices {
            let proposal = batch[index]
            guard next == proposal.zxid else {
                return .ended("zxid rollover: the zxids of epoch \(member.log.currentEpoch) are used up")
            }
            let isChange = proposal.operation == .reconfig
            if isChange {
                // Propose the transactions before the reconfiguration first, because they need only the old
                // configuration's quorum.
                hub.machine.propose(Array(batch[..<index]), now: member.now)
                announce(proposal, &member)
                (afterChange, batch) = (Array(batch[(index + 1)...]), [proposal])
            }
            member.append(proposal)
            proposalSizes.record(proposal.byteCount)
            member.server.metrics.proposals &+= 1
            if isChange { break }
            next = proposal.zxid.successor
        }
        hub.machine.propose(batch, now: member.now)
        return .moved
    }

    /// Registers a reconfig transaction, from which on commits need quorums of both configurations.
    private mutating func announce(_ proposal: Proposal, _ member: inout Member) {
        guard case .reconfigure(_, let text?, _) = proposal.transaction.change,
            let coming = try? EnsembleConfiguration(text: String(decoding: text, as: UTF8.self))
        else { return }
        hub.machine.reconfigure(to: coming, at: proposal.zxid)
        member.expect(coming)
    }

    private mutating func perform(_ action: LeaderAction, _ member: inout Member) {
        switch action {
        case .commit(let zxid): member.commit(through: zxid)
        case .forwarded(let link, let request, _) where request.operation == .sync:
            hub.machine.sync(on: link, behind: member.server.pipeline.preparer.lastZxid, now: member.now)
        case .forwarded(let link, let request, let identities):
            member.server.forwarded(request, identities: identities, from: .learner(link.rawValue), at: member.moment)
        case .revalidate(let link, let session, let timeout, let purpose):
            if purpose == .reconnect { member.server.metrics.revalidations += 1 }
            revalidate(session, of: link, timeoutMilliseconds: timeout, purpose: purpose, &member)
        case .saveAcceptedEpoch(let epoch): member.storage.add(.saveAcceptedEpoch(epoch))
        case .saveCurrentEpoch(let epoch): member.adoptEpoch(epoch, trail: hub.machine.naming?.trail)
        case .saveClaim(let claim): member.updateHistory { $0.claim = claim }
        case .adopt(let configuration, let next):
            // If another server leads under the new configuration, the machine steps down once its learners have been
            // told.
            member.candidacy.designated = next == member.options.myID ? nil : next
            member.adopt(configuration)
            refreshView(&member)
        case .activate(let epoch):
            member.history.joined(hub.machine.naming?.trail)
            member.updateHistory()
            member.moves = hub.machine.moveCount
            member.serve(
                as: .leader, in: epoch, pingMilliseconds: hub.machine.pingMilliseconds,
                hasMissedNoMove: hub.machine.hasMissedNoMove)
            refreshView(&member)
            if beginsHistory {
                member.actions.log(.warning, FirstEpoch.announcement(of: epoch, at: member.moment.wall))
            }
            member.actions.log(.info, "this server leads epoch \(epoch)", .leading)
            member.actions.append(.roleChanged(.leader))
        case .synchronised(let link, let id):
            member.server.metrics.synchronised(link)
            refreshView(&member)
            member.actions.log(.info, "server \(id) is up to date")
        case .standAside:
            member.candidacy.standAside(roundTripMilliseconds: member.elector.roundTripMilliseconds, now: member.now)
        case .send, .sendLater, .close, .needSnapshot, .needHistory, .touched, .log, .stepDown:
            hub.perform(action, &member)
        }
    }

    /// Gives the preparer the configuration and the up-to-date servers, against which it validates reconfigurations.
    func refreshView(_ member: inout Member) {
        guard member.options.reconfigEnabled, hub.machine.phase == .leading else { return }
        let configuration = member.membership.configuration
        member.server.setEnsemble(
            EnsembleView(
                configuration: configuration, lastSeen: hub.machine.pending?.configuration ?? configuration,
                synced: hub.machine.syncedServers, standaloneEnabled: member.membership.standaloneEnabled))
    }

    // MARK: Sessions

    /// Starts revalidations for local clients' sessions, and sends all revalidation replies that a quorum has
    /// confirmed.
    /// - Returns: whether there was a request or a reply. A request may have queued PINGs.
    private mutating func answerAboutSessions(_ member: inout Member) -> Bool {
        var moved = false
        for case .revalidate(let session, let timeout, let purpose) in member.server.takeLeaderCalls() {
            revalidate(session, of: nil, timeoutMilliseconds: timeout, purpose: purpose, &member)
            moved = true
        }
        if exchange(&needsPing, with: false) { hub.machine.confirm(now: member.now) }
        guard !revalidationReplies.isEmpty, let followed = hub.machine.followedAt else { return moved }
        revalidationReplies.committed(through: member.server.tree.lastProcessed)
        while let entry = revalidationReplies.next(followedAt: followed) {
            var answer = entry.answer
            if answer.isValid {
                answer.isValid = member.server.renew(answer.session, purpose: entry.purpose, at: member.moment)
            }
            if let link = entry.link {
                hub.machine.answer(answer, on: link, now: member.now)
            } else {
                member.server.revalidated(answer.session, isValid: answer.isValid, at: member.moment)
            }
            moved = true
        }
        return moved
    }

    private mutating func revalidate(
        _ session: SessionID, of link: LinkID?, timeoutMilliseconds: Int32, purpose: RevalidationRequest.Purpose,
        _ member: inout Member
    ) {
        let place = link.map { SessionOwner.learner($0.rawValue) } ?? .here
        let isValid = member.server.revalidate(
            session, by: place, timeoutMilliseconds: timeoutMilliseconds, purpose: purpose, at: member.moment)
        let answer = RevalidationAnswer(session: session, isValid: isValid)
        var (asked, write) = (member.now, Zxid?.none)
        if isValid, purpose == .reconnect {
            asked = hub.machine.moved(session, to: link, now: member.now)
            member.moves = hub.machine.moveCount
            if link != nil {
                member.server.moved(session)
                write = member.server.lastWriteInFlight(of: session)
            }
        }
        revalidationReplies.append(.init(asked: asked, link: link, purpose: purpose, answer: answer), behind: write)
        needsPing = true
    }

    // MARK: Time

    func nextDeadline(_ member: Member) -> Instant {
        let deadline = min(hub.machine.nextDeadline, member.healthDeadline)
        return hub.machine.phase < .leading ? min(deadline, gatheringDeadline(member)) : deadline
    }

    /// Runs the timeouts. A leader that is slow, or whose quorum port is unreachable, still answers pulses on the
    /// election port, so it must detect these faults itself.
    /// - Returns: the reason to step down, if there is one.
    mutating func tick(_ member: inout Member) -> String? {
        let (now, roundTrip) = (member.now, member.elector.roundTripMilliseconds)
        // Always commit one step per tick, so that reads cannot starve commits.
        hub.machine.commitMore(now: now)
        if now >= hub.machine.nextDeadline {
            hub.machine.tick(now: now, extraBeats: member.extraBeats(roundTripMilliseconds: roundTrip))
        }
        if let reason = member.checkHealth(isDispensable: hub.machine.phase < .leading || hub.machine.isDispensable) {
            return Self.steppingDown + reason
        }
        guard now >= gatheringDeadline(member), let since = member.candidacy.attemptSince else { return nil }
        member.candidacy.standAside(roundTripMilliseconds: roundTrip, now: now)
        let ports =
            member.membership.configuration.member(member.options.myID)?.addresses.map { "\($0.quorumPort)" } ?? []
        return Self.steppingDown + "no quorum has connected to the quorum port \(ports.joined(separator: ", ")) within "
            + "\(now.milliseconds(since: since)) ms"
    }

    /// When to step down if no quorum has connected. The deadline applies only if a quorum of the voters answers
    /// pulses, because Apache servers, which do not, may pause for longer.
    private func gatheringDeadline(_ member: Member) -> Instant {
        guard let since = member.candidacy.attemptSince, hub.machine.phase == .gatheringEpochs else {
            return .distantFuture
        }
        let (options, elector) = (member.options, member.elector)
        guard options.leaderTimeoutMilliseconds > 0, options.maximumWaitForEpochMilliseconds >= 0,
            member.membership.configuration.isQuorum({ $0 == options.myID || elector.monitor.settings(of: $0) != nil })
        else { return .distantFuture }
        // Wait longer if the others have no quorum without this server. It may have the newest log, and then no other
        // server can lead.
        let least = member.candidacy.roleTimeoutMilliseconds * (elector.machine.othersFormQuorum() ? 1 : 4)
        let patience = max(least, member.diskAllowanceMilliseconds)
        let isChosen = options.maximumWaitForEpochMilliseconds > EnsembleOptions.defaultWaitForEpochMilliseconds
        return since.advanced(byMilliseconds: max(patience, isChosen ? options.maximumWaitForEpochMilliseconds : 0))
            .advanced(byMilliseconds: (2 + options.handshakeRoundTrips) * elector.roundTripMilliseconds)
    }
}
