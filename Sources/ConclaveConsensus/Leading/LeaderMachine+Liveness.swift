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
        if now >= nextBeat { beat(now: now, limit: EnsembleOptions.beatsPerTimeout + extraBeats) }
        guard phase != .steppedDown else { return }
        if now >= confirmAt { pingAll(now: now) }
        guard now >= nextPass else { return }
        // After a pause one pass is enough.
        nextPass = now.advanced(byMilliseconds: max(1, options.tickMilliseconds / 2))
        passes &+= 1
        dropSilent(now: now)
        if phase == .leading || phase == .retiring { pingAll(now: now) }
        sweep()
        if !isRelay { checkQuorum(now: now) }
    }

    /// A voter looks for a leader, as a notification of it shows.
    ///
    /// While epochs are still gathered that means that it may never come: it cannot reach this server, or is ahead of it;
    /// see ``EnsembleOptions/maximumWaitForEpochMilliseconds``.
    package mutating func voterIsLooking(_ server: ServerID, roundTripMilliseconds: Int64 = 0, now: Instant) {
        let limit = options.maximumWaitForEpochMilliseconds
        guard phase == .gatheringEpochs, server != options.myID, configuration.isVoter(server), limit >= 0,
            now.milliseconds(since: started) - 3 * roundTripMilliseconds >= limit
        else { return }
        stepDown("server \(server) looks for a leader again")
    }

    var tooLate: String {
        let missing =
            switch phase {
            case .gatheringEpochs: "no quorum has connected"
            case .savingAcceptedEpoch, .savingCurrentEpoch: "the epoch was not stored"
            case .awaitingEpochAcks: "no quorum has acknowledged epoch \(epoch)"
            default: "no quorum has synced with this leader"
            }
        return "\(missing) within \(options.initMilliseconds) ms"
    }

    /// Ends connections on which nothing was heard for too long, or whose acknowledgements stay away.
    private mutating func dropSilent(now: Instant) {
        for slot in learners.indices where learners[slot].stage != .closed {
            if now > learners[slot].deadline {
                let limit =
                    learners[slot].stage == .serving ? options.syncMilliseconds : options.initMilliseconds
                drop(slot, .silent(milliseconds: limit))
            } else if let oldest = learners[slot].oldestUnacknowledged,
                now.milliseconds(since: oldest.sent) >= options.syncMilliseconds, !isReceiving(oldest, slot, now: now)
            {
                drop(slot, .slow(oldest.zxid))
            }
        }
    }

    /// Whether a proposal is late because of the link: the learner gives signs of life, and the PINGs behind the proposal are as
    /// late. If the others have committed without it, it has as long as for catching up.
    private func isReceiving(_ proposal: (zxid: Zxid, sent: Instant), _ slot: Int, now: Instant) -> Bool {
        guard options.beatMilliseconds > 0, learners[slot].leaseMilliseconds != nil,
            learners[slot].silentBeats < EnsembleOptions.beatsPerTimeout,
            learners[slot].followedAt ?? .start < proposal.sent.advanced(byMilliseconds: options.syncMilliseconds)
        else { return false }
        return proposal.zxid > lastCommitted || now.milliseconds(since: proposal.sent) < options.initMilliseconds
    }

    mutating func pingAll(now: Instant) {
        lastPing = now
        confirmAt = nextRenewal(after: now)
        let ping = QuorumPacket(.ping, zxid: lastProposed).bytes
        for slot in learners.indices where learners[slot].isStreaming {
            learners[slot].sentPing(now: now)
            send(ping, to: slot)
        }
    }

    /// Whether the others can go on without this server.
    package var isDispensable: Bool {
        phase == .leading
            && decides { server in
                server != options.myID
                    && learners.contains { $0.serverID == server && !$0.isObserver && $0.stage == .serving }
            }
    }

    /// Steps down if too few are left.
    private mutating func checkQuorum(now: Instant) {
        switch phase {
        case .gatheringEpochs, .savingAcceptedEpoch, .steppedDown: return
        case .awaitingEpochAcks, .savingCurrentEpoch, .awaitingAcks:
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
            if !isConnectedToQuorum || now.milliseconds(since: retiredAt) >= options.syncMilliseconds {
                stepDown("another server leads under the new configuration")
            }
        }
    }

    /// Whether the voters that have acknowledged the epoch, and those that still may, decide. One that had promised the epoch
    /// before never will: its promise may have been to another leader.
    private var canGetEpochAcks: Bool {
        decides { server in
            epochAcks.contains(server)
                || learners.contains {
                    $0.serverID == server && !$0.isObserver && ($0.stage == .introduced || $0.stage == .informed)
                }
        }
    }

    /// Whether voters with a connection that is alive, and this server, decide.
    private var isConnectedToQuorum: Bool {
        decides { server in
            server == options.myID
                || learners.contains {
                    $0.serverID == server && !$0.isObserver && $0.stage > .connected && $0.stage < .closed
                }
        }
    }
}
