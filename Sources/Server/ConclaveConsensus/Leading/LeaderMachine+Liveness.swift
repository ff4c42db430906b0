import ConclaveCore
import ConclaveWire

/// Who is alive: QuorumProtocol.md, section 7.5.
extension LeaderMachine {
    /// Time has passed. To be called at least at ``nextDeadline``; more often does no harm.
    ///
    /// - Parameter extraBeats: how many heartbeats more than usual servers may miss.
    package mutating func tick(now: Instant, extraBeats: Int = 0) {
        guard phase != .steppedDown else { return }
        if phase < .leading, now >= phaseDeadline { return stepDown(tooLate) }
        if phase >= .leading, now >= nextBeat { beat(now: now, limit: EnsembleOptions.beatsPerTimeout + extraBeats) }
        guard phase != .steppedDown else { return }
        if now >= lease.nextPing { pingAll(now: now) }
        guard now >= nextPass else { return }
        // After a pause one pass is enough.
        nextPass = now.advanced(byMilliseconds: max(1, options.tickMilliseconds / 2))
        passes &+= 1
        for slot in learners.indices {
            if let end = learners[slot].timeout(options, committed: tracker.lastCommitted, now: now) { drop(slot, end) }
        }
        if phase == .leading || phase == .retiring { pingAll(now: now) }
        sweep()
        if !isRelay { checkQuorum(now: now) }
    }

    /// A voter looks for a leader, as a notification of it shows.
    ///
    /// While epochs are still gathered that means that it may never come: it cannot reach this server, or is ahead of it;
    /// see ``EnsembleOptions/maximumWaitForEpochMilliseconds``.
    ///
    /// - Parameter delayMilliseconds: how long the network and the disks can hold up a healthy follower.
    package mutating func voterIsLooking(_ server: ServerID, delayMilliseconds: Int64 = 0, now: Instant) {
        let limit = options.maximumWaitForEpochMilliseconds
        guard phase == .gatheringEpochs, server != options.myID, quorum.configuration.isVoter(server), limit >= 0,
            now.milliseconds(since: started) - delayMilliseconds >= limit
        else { return }
        stepDown("server \(server) looks for a leader again")
    }

    var tooLate: String {
        let missing =
            switch phase {
            case .gatheringEpochs: "no quorum has connected"
            case _ where !supporters.contains(options.myID): "the epoch was not stored"
            case .awaitingEpochAcks: "no quorum has acknowledged epoch \(epoch)"
            default: "no quorum has synced with this leader"
            }
        return "\(missing) within \(options.initMilliseconds) ms"
    }

    /// - Parameter limit: for how many beats a follower may be silent.
    private mutating func beat(now: Instant, limit: Int) {
        nextBeat = now.advanced(byMilliseconds: options.beatMilliseconds)
        pingAll(now: now)
        guard !isRelay else { return }
        for slot in learners.indices { learners[slot].beat() }
        let hearsQuorum = quorum.decidesWithLeader { learners.hasFollower($0) { $0.wasHeard(within: limit) } }
        // If the others cannot do without this server, an election helps nobody.
        guard isDispensable, !hearsQuorum else { return }
        actions.append(.standAside)
        stepDown("quorum lost: no quorum was heard for \(Int64(limit) * options.beatMilliseconds) ms")
    }

    mutating func pingAll(now: Instant) {
        lease.pinged(now: now)
        let ping = QuorumPacket(.ping, zxid: tracker.lastProposed).bytes
        for slot in learners.indices { learners[slot].ping(ping, now: now, into: &actions) }
    }

    mutating func answeredPing(_ slot: Int, now: Instant) {
        let endsDoubt = learners[slot].answeredPing()
        if voter(slot) != nil {
            updateLease()
            answerSyncs(askedThrough: leadsThrough)
            admitHeld(now: now)
        }
        guard endsDoubt else { return }
        countAcknowledgement(slot)
        commitAcknowledged(now: now)
    }

    /// Whether the others can go on without this server.
    package var isDispensable: Bool {
        phase == .leading && quorum.decides { $0 != options.myID && learners.hasFollower($0) { $0.stage == .serving } }
    }

    /// Steps down if too few are left.
    private mutating func checkQuorum(now: Instant) {
        switch phase {
        case .gatheringEpochs, .steppedDown: return
        case .awaitingEpochAcks, .awaitingAcks:
            // A quorum was here and is not any more, or cannot count. It may come back at once; if not, waiting for the end
            // of the phase only keeps the others from finding a leader.
            guard phase == .awaitingEpochAcks ? canGetEpochAcks : isConnectedToQuorum else {
                let since = quorumMissingSince ?? now
                quorumMissingSince = since
                if now.milliseconds(since: since) >= options.tickMilliseconds / 2 {
                    stepDown("quorum lost while the followers were syncing")
                }
                return
            }
            quorumMissingSince = nil
        case .leading:
            // Every second pass is a tick.
            if passes.isMultiple(of: 2), !isConnectedToQuorum { stepDown("quorum lost: too few followers are left") }
        case .retiring:
            if !isConnectedToQuorum || now >= phaseDeadline {
                stepDown("another server leads under the new configuration")
            }
        }
    }

    /// Whether the voters that have acknowledged the epoch, and those that still may, decide. One that had promised the epoch
    /// before never will: its promise may have been to another leader.
    private var canGetEpochAcks: Bool {
        quorum.decidesWithLeader {
            supporters.contains($0) || learners.hasFollower($0) { $0.isKnown && $0.stage <= .informed }
        }
    }

    private var isConnectedToQuorum: Bool { quorum.decidesWithLeader { learners.hasFollower($0) { $0.isKnown } } }

    // MARK: The lease

    /// The latest moment at which a quorum is known to have followed this leader: no other had begun to lead before it, so a
    /// session that was heard of then is not ended sooner than its time-out says. `nil` before there is such a moment.
    package var followedAt: Instant? { phase == .leading ? lease.followedAt : nil }

    /// No other server has begun to lead before this moment, or will.
    package var leadsThrough: Instant { phase == .leading ? lease.end ?? .start : .start }

    /// A PING was answered, or other quorums decide.
    mutating func updateLease() {
        guard !isRelay else { return }
        lease.update(learners.indices.compactMap { voter($0) == nil ? nil : learners[$0].promise }, quorum: quorum)
    }

    /// Asks the followers for a sign of life, so that ``followedAt`` comes to this moment soon.
    package mutating func confirm(now: Instant) { if phase == .leading, lease.confirm(now: now) { pingAll(now: now) } }

    /// A client waits until ``leadsThrough`` has come to this moment, and more may follow.
    package mutating func confirmForSync(now: Instant) {
        if phase == .leading, lease.extend(now: now) { pingAll(now: now) }
    }
}
