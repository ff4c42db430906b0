import ConclaveConsensus
import ConclaveCore
import ConclaveWire

/// A server that was elected and does not get to lead gives way: its disk stands still, or its followers do not reach it.
///
/// It answers pulses all the while, so nobody else can tell.
extension ReplicaMachine {
    /// When ``judgeCandidacy()`` has something to do.
    var candidacyDeadline: Instant { min(stallDeadline, gatheringDeadline) }

    mutating func judgeCandidacy() {
        if now >= stallDeadline, let since = diskWaitsSince {
            giveWay("disk stall: a write has waited \(now.milliseconds(since: since)) ms for its sync")
        } else if now >= gatheringDeadline, let since = candidacy.attemptSince {
            let ports = configuration.member(options.myID)?.addresses.map { "\($0.quorumPort)" } ?? []
            giveWay(
                "no quorum has connected to the quorum port \(ports.joined(separator: ", ")) within "
                    + "\(now.milliseconds(since: since)) ms")
        }
    }

    /// Whether this server could not begin to lead soon if it was elected.
    var isDiskSlow: Bool {
        diskWaitsSince.map { now.milliseconds(since: $0) >= candidacy.patienceMilliseconds } ?? false
    }

    private var hasHeartbeats: Bool { options.leaderTimeoutMilliseconds > 0 }

    /// Epochs count only where the disk is watched as closely as everything else.
    private var diskWaitsSince: Instant? {
        guard hasHeartbeats, let step = storage.writesSince else { return disk.waitsSince }
        return min(step, disk.waitsSince ?? step)
    }

    private var stallDeadline: Instant {
        guard candidacy.attemptSince != nil, let since = diskWaitsSince else { return .distantFuture }
        let waitsToLead = phase == .looking && decision?.state == .leading
        guard waitsToLead || leader.map({ $0.phase < .leading }) == true,
            waitsToLead && disk.waitsSince != nil || elector.machine.isDispensable
        else { return .distantFuture }
        return since.advanced(byMilliseconds: candidacy.patienceMilliseconds)
    }

    /// Only where a quorum of the voters answers pulses: those of the reference may pause for longer.
    private var gatheringDeadline: Instant {
        guard hasHeartbeats, let since = candidacy.attemptSince, leader?.phase == .gatheringEpochs,
            options.maximumWaitForEpochMilliseconds >= 0,
            configuration.isQuorum({ $0 == options.myID || elector.monitor.settings(of: $0) != nil })
        else { return .distantFuture }
        // A server that the others need may be ahead of them, and then nobody else can lead.
        let patience = candidacy.patienceMilliseconds * (elector.machine.isDispensable ? 1 : 4)
        let isChosen = options.maximumWaitForEpochMilliseconds > EnsembleOptions.defaultWaitForEpochMilliseconds
        return since.advanced(byMilliseconds: max(patience, isChosen ? options.maximumWaitForEpochMilliseconds : 0))
            .advanced(byMilliseconds: (2 + options.handshakeRoundTrips) * elector.roundTripMilliseconds)
    }

    private mutating func giveWay(_ reason: String) {
        if hasHeartbeats { candidacy.standAside(roundTripMilliseconds: elector.roundTripMilliseconds, now: now) }
        guard leader == nil else { return leave("stepping down, leads no longer: " + reason) }
        note(.warning, "does not lead although it was elected: " + reason)
        decision = nil
        closeEarlyLinks()
        look()
        candidacy.ended(now: now)
    }
}
