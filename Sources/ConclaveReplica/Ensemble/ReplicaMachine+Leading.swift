import ConclaveConsensus
import ConclaveCore
import ConclaveTree
import ConclaveWire

/// What a leader does.
extension ReplicaMachine {
    /// One learner's at a time: there may be any number of them, strangers included, and the disk has others to serve.
    mutating func readNextHistory() {
        guard !isReadingHistory, !historyQuestions.isEmpty else { return }
        isReadingHistory = true
        order(chore: .readHistory(historyQuestions.removeFirst()))
    }

    /// To be called before a tick, where the system tells for how long the thread has waited for a processor.
    package mutating func weighProcessor(now: Instant, _ waitedMilliseconds: () -> Int64?) {
        // If a change of the leader has not helped, the next one will not.
        guard leader != nil, !elector.monitor.hasAnybodyStarved(now: now) else { return }
        leader?.weighProcessor(now: now, waitedMilliseconds)
    }

    /// The turn of a leader.
    /// - Returns: whether something was done.
    mutating func lead() -> Bool {
        let step = commitStep
        leader?.commitStep = step
        let actions = leader?.takeActions() ?? []
        for action in actions {
            guard leader != nil else { return true }
            perform(action)
        }
        guard leader != nil else { return true }
        let hasAnswered = answerAboutSessions()
        let hasAsked = confirmSyncs()
        // Who is retiring commits nothing more: what clients still want is lost with their connections.
        var proposed: [Proposal] = []
        if leader?.takesProposals == true, diskTakesMore {
            proposed = behindChange.isEmpty ? takeProposals() : exchange(&behindChange, with: [])
        }
        var proposals: [Proposal] = []
        proposals.reserveCapacity(proposed.count)
        var next = leader?.nextZxid
        var isChanging = false
        for proposal in proposed {
            guard !isChanging else {
                behindChange.append(proposal)
                continue
            }
            guard let zxid = next, zxid == proposal.zxid else {
                leader?.propose(proposals, now: now)
                leave("zxid rollover: the zxids of epoch \(currentEpoch) are used up")
                return true
            }
            if case .reconfigure(_, let text, _) = proposal.transaction.change {
                // What comes before it is for the old configuration alone.
                leader?.propose(proposals, now: now)
                proposals = []
                announce(text, at: zxid)
                isChanging = true
            }
            log(proposal)
            proposalSizes.record(proposal.body.count)
            server.metrics.proposals &+= 1
            proposals.append(proposal)
            next = zxid.successor
        }
        leader?.propose(proposals, now: now)
        return !actions.isEmpty || hasAnswered || hasAsked || !proposed.isEmpty
    }

    private mutating func takeProposals() -> [Proposal] {
        guard server.hasProposals, var window = leader?.window else { return [] }
        window.setRoundTrip(milliseconds: elector.roundTripMilliseconds)
        defer { leader?.window = window }
        return server.takeProposals(within: &window, now: now)
    }

    /// Lets the syncs of this server's own clients be answered as far as it is known to lead, and finds that out for the others.
    /// - Returns: whether some have come.
    private mutating func confirmSyncs() -> Bool {
        server.leads(through: leader?.leadsThrough ?? .start, at: moment)
        guard server.hasNewSyncs else { return false }
        server.hasNewSyncs = false
        leader?.confirmForSync(now: max(now, server.now))
        return true
    }

    /// Takes the questions of this server's own clients, and gives the answers that may be given.
    /// - Returns: whether there was a question or an answer. A question may have queued PINGs.
    private mutating func answerAboutSessions() -> Bool {
        let calls = server.takeLeaderCalls()
        for call in calls {
            guard case .revalidate(let session, let timeout, let isPing) = call else { continue }
            judge(session, of: nil, timeoutMilliseconds: timeout, isPing: isPing)
        }
        guard let first = sessionAnswers.first, let followed = leader?.followedAt, first.asked <= followed else {
            return !calls.isEmpty
        }
        while let next = sessionAnswers.first, next.asked <= followed {
            _ = sessionAnswers.popFirst()
            if let link = next.link {
                leader?.answer(next.answer, on: link, now: now)
            } else {
                server.revalidated(next.answer.session, isValid: next.answer.isValid, at: moment)
            }
        }
        return true
    }

    /// Whether a session lives; answered as soon as a quorum has followed this server from now on. Otherwise another might
    /// already lead, and count the time of the session from an earlier moment.
    private mutating func judge(
        _ session: SessionID, of link: LinkID?, timeoutMilliseconds: Int32, isPing: Bool
    ) {
        if link != nil, !isPing { server.metrics.revalidations += 1 }
        let place = link.map { SessionPlace.learner($0.rawValue) } ?? .here
        let isValid = server.revalidate(
            session, by: place, timeoutMilliseconds: timeoutMilliseconds, isPing: isPing, at: moment)
        let answer = RevalidationAnswer(session: session, isValid: isValid)
        sessionAnswers.append(SessionAnswer(asked: now, link: link, answer: answer))
        leader?.confirm(now: now)
    }

    mutating func perform(_ action: LeaderAction) {
        switch action {
        case .send(let link, let bytes): actions.append(.link(.send(link, bytes)))
        case .sendLater(let link, let bytes): actions.append(.link(.sendLater(link, bytes)))
        case .close(let link, let end):
            learnerLinks.removeAll { $0 == link }
            historyQuestions.removeAll { $0.link == link }
            close(link, "\(end)")
        case .saveAcceptedEpoch(let epoch): storage.add(.saveAcceptedEpoch(epoch))
        case .saveCurrentEpoch(let epoch): adoptEpoch(epoch)
        case .saveClaim(let claim): save(claim)
        case .adopt(let configuration, let next):
            // If another server leads under it, the machine steps down when its learners have heard of it.
            designated = next == options.myID ? nil : next
            adopt(configuration)
            refreshView()
        case .activate(let epoch): activate(epoch)
        case .commit(let zxid):
            committedThrough = max(committedThrough, zxid)
            applyCommitted()
        case .needSnapshot(let link):
            snapshotWaiters.append(link)
            server.metrics.snapshotNeeded(by: link, among: learnerLinks)
        case .needHistory(let link, let after, let through, let isFirst):
            historyQuestions.append(
                .init(link: link, after: after, through: through, isFirst: isFirst, treeBytes: server.snapshotBytes))
            readNextHistory()
        case .forwarded(let link, let request, _) where request.operation == .sync:
            leader?.sync(on: link, behind: server.lastMade, now: now)
        case .forwarded(let link, let request, let identities):
            server.forwarded(
                request, identities: identities, from: .learner(link.rawValue), at: moment)
        case .revalidate(let link, let session, let timeout, let isPing):
            judge(session, of: link, timeoutMilliseconds: timeout, isPing: isPing)
        case .touched(_, let touches):
            server.touched(touches.map { ($0.session, $0.timeoutMilliseconds) }, at: moment)
        case .synchronised(let link, let id):
            server.metrics.synchronised(link)
            refreshView()
            note(.info, "server \(id) is up to date")
        case .standAside: candidacy.standAside(roundTripMilliseconds: elector.roundTripMilliseconds, now: now)
        case .starved: elector.starved(now: now)
        case .stepDown(let reason): leave("stepping down, leads no longer: " + reason)
        case .note(let event): actions.append(.note(event))
        }
    }

    /// From this transaction on both configurations have a say.
    private mutating func announce(_ text: [UInt8]?, at zxid: Zxid) {
        guard let coming = try? EnsembleConfiguration(text: String(decoding: text ?? [], as: UTF8.self)) else { return }
        leader?.reconfigure(to: coming, at: zxid)
        expect(coming)
    }

    /// Tells the preparer how things stand, for changes of the ensemble.
    mutating func refreshView() {
        guard options.reconfigEnabled, let leader, leader.phase == .leading else { return }
        server.setEnsemble(
            EnsembleView(
                configuration: configuration, lastSeen: leader.pending?.configuration ?? configuration,
                synced: leader.syncedServers, standaloneEnabled: standaloneEnabled))
    }

    private mutating func activate(_ epoch: Int64) {
        let start = Zxid(rawValue: epoch << 32)
        candidacy.served()
        lineage.joined(leader?.naming?.trail)
        updateLineage()
        elector.updateVote(peerEpoch: epoch, now: now)
        server.startServing(as: .leader, epochStart: start, at: moment)
        server.showConfiguration(configuration)
        refreshView()
        note(.info, "leads epoch \(epoch)", .leading)
        actions.append(.roleChanged(.leader))
    }
}

/// What a leader has found out about a session.
struct SessionAnswer: Sendable {
    let asked: Instant
    /// Of the learner that asked; `nil` for a client of this server.
    let link: LinkID?
    let answer: RevalidationAnswer
}
