import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// What a follower or an observer does.
extension ReplicaMachine {
    /// The turn of a learner.
    /// - Returns: whether something was done.
    mutating func learn() -> Bool {
        let (step, asked) = (commitStep, server.takeLeaderCalls())
        learner?.commitStep = step
        let calls = forwards?.pass(asked, now: now) ?? asked
        for call in calls {
            switch call {
            case .request(let request, let identities): learner?.forward(request, identities: identities)
            case .revalidate(let session, let timeout, let isPing):
                learner?.revalidate(session, timeoutMilliseconds: timeout, isPing: isPing)
            }
        }
        var taken: [LearnerAction] = []
        swap(&taken, &scratch)
        learner?.takeActions(into: &taken)
        let moved = !calls.isEmpty || !taken.isEmpty
        for action in taken {
            guard learner != nil else { break }
            perform(action)
            // Before it begins to serve, or acknowledges more.
            if exchange(&server.hasWrongDigest, with: false) { distrustTree() }
        }
        taken.removeAll(keepingCapacity: true)
        swap(&taken, &scratch)
        let relayed = serveObservers()
        // The change of the ensemble has left the leader where it was.
        if phase == .learning, pendingConfiguration == nil { closeEarlyLinks() }
        return moved || relayed
    }

    private mutating func perform(_ action: LearnerAction) {
        switch action {
        case .connect: dialMaster()
        case .send(let bytes): if let learnerLink { actions.append(.link(.send(learnerLink, bytes))) }
        case .askForPulse: if let leaderID { elector.ask(leaderID, now: now) }
        case .saveAcceptedEpoch(let epoch): promise(epoch)
        case .saveCurrentEpoch(let epoch): adoptEpoch(epoch)
        case .saveClaim(let claim): save(claim)
        case .keep(let parting): actions.append(.note(lineage.keep(parting)))
        case .nameHistory: updateLineage { $0.record.claim = .settled($0.newID()) }
        case .otherHistory(let id): if let leaderID { met(id, of: leaderID) }
        case .truncate(let zxid): storage.add(.reload(cuttingTo: zxid))
        case .beginSnapshot:
            // From here on memory is not what the disk has, until the tree has been written there. A snapshot of the old tree
            // would go on with the new one.
            mustReload = true
            abandonSnapshot()
            server.dropInFlight(after: .zero)
            server.loadTree { $0.beginLoading() }
        case .loadSnapshot(let batch): server.loadTree { batch.load(into: &$0) }
        case .endSnapshot(let zxid): endSnapshot(zxid)
        case .apply(let proposal):
            server.enqueue(proposal)
            server.committed(through: proposal.zxid, at: moment)
            position(at: proposal.zxid)
            history.append(proposal)
        case .writeSnapshot: storage.add(.replaceHistory)
        case .digestsHold(let zxid): server.loadTree { $0.ignoreDigests(through: zxid) }
        case .append(let proposal):
            forwards?.cameBack(proposal.transaction.header, now: now)
            server.metrics.arrived(proposal.transaction.header, as: server.role, at: moment.wall)
            server.enqueue(proposal)
            log(proposal)
        case .activates(let leader): activating = leader
        case .commit(let zxid):
            committedThrough = max(committedThrough, zxid)
            applyCommitted()
        case .announced(let next): if next.version > configuration.version { expect(next) }
        case .adopt(let next): adopt(next)
        case .startServing(let epoch): serve(epoch)
        case .pingReceived:
            boundUntil = now.advanced(byMilliseconds: options.leaseMilliseconds)
            let touches = takeTouches()
            learner?.answerPing(touches)
        case .signOfLifeDue:
            let touches = takeTouches()
            learner?.giveSignOfLife(touches)
        case .syncAnswered:
            let observer = server.syncAnswered(at: moment)
            if let observer { relay?.answerSync(on: LinkID(rawValue: observer)) }
        case .revalidated(let session, let isValid):
            let told = server.revalidated(session, isValid: isValid, at: moment)
            guard let told else { return }
            relay?.answer(
                RevalidationAnswer(session: session, isValid: told.isValid), on: LinkID(rawValue: told.observer),
                now: now)
        case .startOver(let epoch):
            if let learnerLink { close(learnerLink, "a snapshot is wanted") }
            learnerLink = nil
            guard let ended = learner else { return }
            follow(ended.leader, as: ended.role, wantsSnapshotIn: epoch)
        case .designated(let next): designated = next
        case .lookAgain(let reason, let memoryIsStale):
            mustReload = mustReload || memoryIsStale
            leave("follows no longer: " + reason)
        case .note(let event): actions.append(.note(event))
        }
    }

    private mutating func takeTouches() -> [SessionTouch] {
        server.takeTouchedSessions().map { SessionTouch($0.session, timeoutMilliseconds: $0.timeoutMilliseconds) }
    }

    private mutating func endSnapshot(_ zxid: Zxid) {
        var problems: [LoadProblem] = []
        server.loadTree { tree in
            problems = tree.finishLoading(zxid: zxid, digest: nil)
            // The reference's snapshots hold parts of what comes later; how far that goes is told afterwards.
            tree.ignoreDigests(through: Zxid(rawValue: .max))
        }
        for problem in problems { note(.warning, "the leader's snapshot: \(problem)") }
        position(at: zxid)
        history.removeAll(after: zxid)
    }

    private mutating func serve(_ epoch: Int64) {
        let role: ServingRole = learner?.role == .observer ? .observer : .follower
        candidacy.served()
        if learner?.leaderConfirmsSessions == true {
            var window = SendWindow(leastBytes: options.sendWindowBytes)
            window.setRoundTrip(milliseconds: elector.roundTripMilliseconds)
            forwards = ForwardQueue(window: window)
        }
        lineage.joined(learner?.offer?.trail)
        if learner?.offer == nil { borrowID(in: epoch) }
        noteCompany()
        elector.updateVote(peerEpoch: epoch, now: now)
        // Everything in front of the epoch is here, so clients who have seen its begin elsewhere can be served.
        server.startServing(
            as: role, epochStart: Zxid(rawValue: epoch << 32),
            leaderConfirmsSessions: learner?.leaderConfirmsSessions ?? false, at: moment)
        server.showConfiguration(configuration)
        note(.info, "follows server \(leaderID.map { "\($0)" } ?? "?") in epoch \(epoch)", .following)
        server.metrics.caughtUp(as: role, now: now)
        mastersTried = 0
        beginRelaying(in: epoch)
        actions.append(.roleChanged(role))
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
