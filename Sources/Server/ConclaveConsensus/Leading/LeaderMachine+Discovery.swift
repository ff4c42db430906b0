import ConclaveCore
import ConclaveWire

/// Agreeing on the epoch: QuorumProtocol.md, section 7.1.
extension LeaderMachine {
    /// FOLLOWERINFO or OBSERVERINFO: the first packet of a learner.
    mutating func introduce(_ info: LearnerInfo, _ packet: QuorumPacket, slot: Int, now: Instant) {
        let isObserver = packet.kind == .observerInfo
        guard isObserver || !isRelay else { return drop(slot, .onlyObservers) }
        if info.hasForgotten, !isRelay {
            learners[slot].held = (packet, now)
            confirm(now: now)
            return admitHeld(now: now)
        }
        let server = info.serverID ?? learners.takeAnonymousID()
        if info.serverID == options.myID { return drop(slot, .isMyself) }
        if info.serverID != nil, info.configurationVersion > quorum.configuration.version {
            return drop(slot, .configurationIsNewer(info.configurationVersion))
        }
        let isBlind = info.protocolVersion < LearnerInfo.protocolVersion && !isObserver
        if isBlind, learners.contains(where: { $0.serverID == server && $0.knowsEpochs && $0.isKnown }) {
            // One packet, sent blindly, must not cast doubt on what a follower has acknowledged.
            return drop(slot, .numberInUse(server))
        }
        let accepted = Int64(packet.zxid.rawValue >> 32)
        if phase == .gatheringEpochs, accepted >= Self.lastEpoch { return drop(slot, .epochIsUsedUp(accepted)) }
        learners[slot].introduced(as: server, info, packet)
        guard phase == .gatheringEpochs else {
            if let voter = voter(slot), cannotFollow(voter, accepted: accepted, slot: slot) {
                return stepDown("server \(voter) has promised epoch \(accepted) and cannot follow in \(epoch)")
            }
            return inform(slot, now: now)
        }
        // A stranger must not use up the numbers of epochs: one that has promised more than this leader offers goes away.
        if quorum.isMember(server) { epoch = max(epoch, accepted + 1) }
        if let voter = voter(slot) { supporters.insert(voter) }
        chooseEpoch(now: now)
    }

    /// Lets servers in that have lost data, once a quorum of the others has followed since they came. Otherwise a leader that
    /// has been replaced could go on with the help of one that has forgotten so.
    mutating func admitHeld(now: Instant) {
        for slot in learners.indices where learners[slot].stage == .connected {
            guard let (packet, since) = learners[slot].held, let followedAt, since <= followedAt else { continue }
            learners[slot].held = nil
            var info = LearnerInfo(packet.data)
            info.hasForgotten = false
            introduce(info, packet, slot: slot, now: now)
        }
    }

    /// Whether a voter has promised a later epoch to a leader that came to nothing. It will not follow in this one, so without
    /// another election the ensemble would be one server short for good. A voter that is connected has another epoch: whoever
    /// comes under its name besides does not disturb.
    private func cannotFollow(_ voter: ServerID, accepted: Int64, slot: Int) -> Bool {
        guard phase == .leading, accepted > epoch, accepted < Self.lastEpoch else { return false }
        return !learners.indices.contains { $0 != slot && learners[$0].serverID == voter && learners[$0].isKnown }
    }

    /// Fixes the epoch as soon as a quorum has reported; it is above everything any of them has promised.
    mutating func chooseEpoch(now: Instant) {
        guard phase == .gatheringEpochs, hasSupport else { return }
        enter(.awaitingEpochAcks, now: now)
        actions.append(.saveAcceptedEpoch(epoch))
        if options.reconfigEnabled, quorum.configuration.version == 0, pending == nil {
            // From its first leader on, an ensemble's configuration takes precedence over any that was never in force.
            quorum.propose(quorum.configuration.with(version: epochStart.rawValue), at: .zero)
        }
        for slot in learners.indices where learners[slot].stage == .introduced { inform(slot, now: now) }
    }

    private mutating func enter(_ next: Phase, now: Instant) {
        (phase, phaseDeadline, supporters) = (next, now.advanced(byMilliseconds: options.initMilliseconds), [])
    }

    /// Whether a quorum that includes this leader has done what the phase asks for.
    var hasSupport: Bool { supporters.contains(options.myID) && quorum.decides(supporters.contains) }

    /// The promise not to follow an earlier epoch is durable.
    package mutating func savedAcceptedEpoch(now: Instant) {
        guard phase == .awaitingEpochAcks else { return }
        supporters.insert(options.myID)
        considerEpochAcks(now: now)
        sweep()
    }

    /// Sends LEADERINFO.
    private mutating func inform(_ slot: Int, now: Instant) {
        guard learners[slot].knowsEpochs else {
            // Its first packet said all that there is to know.
            let zxid = learners[slot].lastZxid
            return acknowledgeEpoch(AckEpoch(currentEpoch: zxid.rawValue >> 32), lastZxid: zxid, slot: slot, now: now)
        }
        learners[slot].enter(.informed, now: now)
        var info = LeaderInfo(
            confirmsSessions: confirmsSessions, beatMilliseconds: Int32(clamping: options.beatMilliseconds))
        info.history = naming?.claim
        learners[slot].stream.send(QuorumPacket(.leaderInfo, zxid: epochStart, data: info.data).bytes, into: &actions)
    }

    /// ACKEPOCH: what the learner has.
    mutating func acknowledgeEpoch(_ ack: AckEpoch, lastZxid: Zxid, slot: Int, now: Instant) {
        let isOpen = phase == .awaitingEpochAcks
        if isOpen, let current = ack.currentEpoch {
            // A server that is about to join cannot be elected, and need not be: it does not know the change to be in force,
            // so whatever it has of this epoch was committed by the old voters, or not at all.
            let isJoining = voter(slot).map { !quorum.configuration.isVoter($0) } ?? false
            guard (current, isJoining ? .zero : lastZxid) <= own else {
                return drop(slot, .historyIsNewer(epoch: current, lastZxid))
            }
        }
        guard hear(ack.history, slot: slot) else { return }
        // A learner that has nothing to show does not support anybody's history.
        if isOpen, ack.currentEpoch != nil, lastZxid.rawValue != -1, let voter = voter(slot) {
            supporters.insert(voter)
        }
        learners[slot].lastZxid = lastZxid
        learners[slot].enter(.epochAcknowledged, now: now)
        if isOpen {
            considerEpochAcks(now: now)
        } else if maySynchronise, !isAhead(slot) {
            synchronise(slot, now: now)
        }
    }

    private mutating func considerEpochAcks(now: Instant) {
        guard phase == .awaitingEpochAcks, hasSupport else { return }
        // Servers that have lost their disks rely on it, and a leader that paused has had no tick yet.
        guard now < phaseDeadline else { return stepDown(tooLate) }
        enter(.awaitingAcks, now: now)
        naming?.propose(in: epoch, behind: own.lastZxid, by: options.myID, quorum: quorum)
        if let naming { actions.append(.saveClaim(naming.claim)) }
        actions.append(.saveCurrentEpoch(epoch))
        synchroniseWaiting(now: now)
    }

    /// A leader that is a quorum by itself settles the id of its history alone, so learners must not get that id before
    /// it is durable. Such a leader does not wait for them, so the delay costs clients nothing.
    private var maySynchronise: Bool {
        phase > .awaitingAcks || supporters.contains(options.myID) || !quorum.decidesWithLeader { _ in false }
    }

    private mutating func synchroniseWaiting(now: Instant) {
        guard maySynchronise else { return }
        for slot in learners.indices where learners[slot].stage == .epochAcknowledged { synchronise(slot, now: now) }
    }

    /// The own history is the epoch's from now on, and that is durable.
    package mutating func savedCurrentEpoch(now: Instant) {
        guard phase == .awaitingAcks else { return }
        supporters.insert(options.myID)
        countID(of: options.myID)
        synchroniseWaiting(now: now)
        considerActivation(now: now)
        sweep()
    }

    // MARK: The id of the history

    /// Takes the claim in ACKEPOCH; `false` if the learner is sent away.
    private mutating func hear(_ other: HistoryClaim?, slot: Int) -> Bool {
        guard let other, let before = naming?.claim else { return true }
        if let id = naming?.rival(in: other) {
            drop(slot, .otherHistory(id))
            return false
        }
        learners[slot].knowsIDs = true
        guard let voter = voter(slot) else { return true }
        if phase == .awaitingEpochAcks {
            naming?.gather(other, from: voter)
        } else if !isRelay, before.settledID == nil, other.settledID != nil {
            announce(other)
            actions.append(.saveClaim(other))
        }
        return true
    }

    /// A voter has the epoch on its disk, and the id with it.
    mutating func countID(of voter: ServerID) {
        guard !isRelay, naming?.stored(by: voter, quorum: quorum) == true, let naming else { return }
        actions.append(.saveClaim(naming.claim))
        announce(naming.claim)
    }

    /// Tells learners that serve already of an id that is settled, with another UPTODATE.
    package mutating func announce(_ claim: HistoryClaim) {
        naming?.claim = claim
        for slot in learners.indices where learners[slot].stage == .serving && learners[slot].knowsIDs {
            learners[slot].stream.send(QuorumPacket(.upToDate, data: claim.data).bytes, into: &actions)
        }
    }
}
