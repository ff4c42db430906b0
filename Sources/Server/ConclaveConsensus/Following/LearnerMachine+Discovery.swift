import ConclaveCore
import ConclaveWire

/// Finding the leader and promising to follow it.
extension LearnerMachine {
    private static let turnedAway = "connections are accepted and then closed"

    // MARK: Events

    /// The connection to the leader stands.
    package mutating func connected(now: Instant) {
        guard phase == .connecting else { return }
        phase = .discovering
        watch.restartTimeout(now: now)
        var info = LearnerInfo(serverID: options.myID, configurationVersion: membership.configuration.version)
        if options.leaseMilliseconds > 0 || options.leaderTimeoutMilliseconds > 0 {
            info.leaseMilliseconds = Int32(clamping: options.leaseMilliseconds)
        }
        info.hasForgotten = hasForgotten
        // Wraps for no epoch that a zxid can hold.
        let zxid = Zxid(rawValue: discovery.acceptedEpoch << 32)
        send(role == .observer ? .observerInfo : .followerInfo, zxid: zxid, data: info.data)
    }

    /// The leader could not be reached.
    package mutating func connectFailed(reason: String, now: Instant) {
        if phase == .connecting { tryAgain(reason, now: now) }
    }

    private mutating func tryAgain(_ reason: String, now: Instant) {
        guard let next = dialer.failed(options, now: now) else {
            return end("server \(leader) could not be reached \(dialer.failures) times: \(reason)")
        }
        phase = .waitingToConnect(until: next)
    }

    /// The connection is gone.
    ///
    /// One that ends before the leader has said anything tells no more than one that could not be made: a relay in
    /// between takes connections for a leader that does not listen yet. Unless the leader is known to lead no more.
    package mutating func closed(now: Instant) {
        // The leader's last words may name its successor.
        commitStep = .unlimited
        takeMore(now: now)
        switch phase {
        case .connecting: connectFailed(reason: Self.turnedAway, now: now)
        // The last try, which was reported already.
        case .waitingToConnect: break
        case .discovering where packets.pendingBytes == 0:
            if dialer.turnedAway() { fallthrough }
            tryAgain(Self.turnedAway, now: now)
        case .discovering, .promising, .opening, .receivingSnapshot, .truncating, .synchronising, .storingSnapshot,
            .securing, .savingEpoch, .acknowledged, .serving, .ended:
            end("the connection to server \(leader) was closed")
        }
    }

    /// The leader is heard to look for a leader itself.
    ///
    /// What it says on a working connection counts for more than a vote, which may have been under way for long. While it
    /// has said nothing there, a vote decides what becomes of the attempt.
    ///
    /// - Parameter isLate: it does so although it had the time to hear of the votes that made it the leader.
    package mutating func leaderIsLooking(isLate: Bool) {
        switch phase {
        case .connecting, .waitingToConnect: end("server \(leader) is looking for a leader itself")
        case .discovering:
            guard packets.pendingBytes == 0 else { return }
            if isLate || dialer.leaderIsLooking() { end("server \(leader) is looking for a leader itself") }
        case .promising, .opening, .receivingSnapshot, .truncating, .synchronising, .storingSnapshot, .securing,
            .savingEpoch, .acknowledged, .serving, .ended:
            break
        }
    }

    /// Time has passed. To be called at ``nextDeadline``; more often does no harm.
    ///
    /// - Parameter extraBeats: how many heartbeats more than usual the leader may miss.
    package mutating func tick(now: Instant, extraBeats: Int = 0) {
        if now >= nextBeat { missBeat(now: now, limit: EnsembleOptions.beatsPerTimeout + extraBeats) }
        if now >= nextSignOfLife {
            watch.answered(now: now)
            actions.append(.signOfLifeDue)
        }
        guard now >= phaseDeadline else { return }
        switch phase {
        case .connecting: end("server \(leader) could not be reached in time")
        case .waitingToConnect:
            guard now < dialer.deadline else { return end("server \(leader) could not be reached in time") }
            phase = .connecting
            actions.append(.connect)
        case .discovering, .opening, .receivingSnapshot, .synchronising, .acknowledged, .serving:
            endForSilence(now: now)
        case .promising, .truncating, .storingSnapshot, .securing, .savingEpoch, .ended: break
        }
    }

    // MARK: Packets

    /// LEADERINFO: the epoch that the leader has found.
    mutating func receivedLeaderInfo(_ packet: QuorumPacket, now: Instant) {
        guard packet.kind == .leaderInfo else {
            return end("server \(leader) sent \(packet.kind) before it named its epoch")
        }
        guard let info = try? LeaderInfo(packet.data), info.protocolVersion >= LearnerInfo.protocolVersion else {
            return end("server \(leader) speaks a protocol older than release 3.4")
        }
        guard isOfOwnHistory(info.history) else { return }
        watch.beatMilliseconds = Int64(info.beatMilliseconds)
        switch discovery.offered(packet.zxid.rawValue >> 32, info, to: role) {
        case .promise:
            phase = .promising
            actions.append(.saveAcceptedEpoch(epoch))
        case .followWithoutPromise: acknowledgeEpoch(now: now)
        case .refuse:
            end("the epoch of server \(leader), \(epoch), is below the accepted one, \(discovery.acceptedEpoch)")
        }
    }

    /// Ends the attempt if the leader is of another history.
    mutating func isOfOwnHistory(_ claim: HistoryClaim?) -> Bool {
        guard let id = own?.claim.rival(in: claim) else { return true }
        actions.append(.otherHistory(id))
        end("cluster id mismatch: server \(leader) has another history")
        return false
    }

    /// The promise is on disk.
    package mutating func savedAcceptedEpoch(now: Instant) {
        guard phase == .promising else { return }
        acknowledgeEpoch(now: now)
        process(now: now)
    }

    private mutating func acknowledgeEpoch(now: Instant) {
        let packet = discovery.acknowledgement(lastZxid: lastZxid, claim: own?.claim, hasForgotten: hasForgotten)
        packet.encode(into: &output)
        phase = .opening
        watch.restartTimeout(now: now)
    }
}
