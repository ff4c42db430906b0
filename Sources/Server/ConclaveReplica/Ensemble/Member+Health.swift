import ConclaveConsensus
import ConclaveCore

/// Feeds ``LeaderHealth`` with the state of the disk and the election.
extension Member {
    /// When the oldest unsynced write began. Writes of epoch files count only if the leader timeout is enabled.
    var diskWaitsSince: Instant? {
        guard options.leaderTimeoutMilliseconds > 0, let step = storage.writesSince else {
            return storage.backlog.waitsSince
        }
        return min(step, storage.backlog.waitsSince ?? step)
    }

    var delays: PeerHeartbeat.Delays {
        PeerHeartbeat.Delays(
            syncMilliseconds: max(storage.slowestSyncMilliseconds, now.milliseconds(since: diskWaitsSince ?? now)),
            processorWaitPercent: health.processor.waitPercent)
    }

    /// How long the disks may keep followers from connecting, which they do only when their logs are synced.
    var diskAllowanceMilliseconds: Int64 {
        let reported = membership.otherVoters.compactMap { elector.monitor.report(of: $0)?.delays.syncMilliseconds }
        return LeaderHealth.syncFactor * max(storage.slowestSyncMilliseconds, reported.max() ?? 0)
    }

    /// Whether this server should enter an election without being a candidate, because its disk has stalled already.
    var isTooSlowToLead: Bool {
        let waited = now.milliseconds(since: diskWaitsSince ?? now)
        return waited >= roleTimeoutMilliseconds
            && othersDoBetter(than: .init(resource: .disk, since: .start, milliseconds: waited))
    }

    /// When ``checkHealth(isDispensable:)`` is due next.
    var healthDeadline: Instant { server.role == .leader && blockingWrite == nil ? .distantFuture : nextHealthBeat }

    /// Checks the disk and processor of a server that leads or has been elected. If it must step down, it is not a
    /// candidate in the next election.
    ///
    /// - Parameter isDispensable: `false` for a leader whose followers are too few to go on without it.
    /// - Returns: the reason to step down, if there is one.
    mutating func checkHealth(isDispensable: Bool = true) -> String? {
        guard now >= nextHealthBeat else { return nil }
        let slowdowns = health.beat(milliseconds: healthBeatMilliseconds, write: blockingWrite, now: now)
        guard !slowdowns.isEmpty || server.role != .leader else { return nil }
        for voter in membership.otherVoters where elector.monitor.settings(of: voter) != nil {
            elector.ask(voter, now: now)
        }
        let roundTrip = elector.roundTripMilliseconds
        for slowdown in slowdowns where isDispensable {
            // CPU starvation gets a limit two beats shorter, because a starved thread samples rarely and would notice
            // the full timeout too late.
            let beats = Int64(EnsembleOptions.beatsPerTimeout - (slowdown.resource == .disk ? 0 : 2))
            let limit = (beats + roundTrip / healthBeatMilliseconds) * healthBeatMilliseconds
            guard slowdown.milliseconds >= limit, othersDoBetter(than: slowdown) else { continue }
            if slowdown.resource == .processor { elector.starved(now: now) }
            candidacy.standAside(roundTripMilliseconds: roundTrip, now: now)
            return slowdown.description
        }
        return nil
    }

    /// Returns whether a quorum of the other voters is much faster than this server.
    ///
    /// Some peers, such as Apache's servers, send no measurements. A serving leader counts them as faster only after
    /// its disk has stalled for `syncLimit`, because writes commit without its disk. A stalled candidate blocks the
    /// ensemble, so it assumes that their disks are as fast as its own used to be.
    private func othersDoBetter(than slowdown: LeaderHealth.Slowdown) -> Bool {
        LeaderHealth.othersDoBetter(
            than: slowdown, elector,
            assumedSyncMilliseconds: server.role == .leader ? .max : storage.slowestSyncMilliseconds,
            limitMilliseconds: options.syncMilliseconds, now: now)
    }

    /// The start of the write that holds this server up. A leader's write counts only once a quorum has committed
    /// without it, because only then have the followers measured the same write.
    private var blockingWrite: Instant? {
        let isBlocking = server.role == .leader ? log.committedThrough > log.syncedThrough : diskWaitsSince != nil
        return isBlocking ? storage.writesSince : nil
    }

    private var roleTimeoutMilliseconds: Int64 {
        guard server.role == .leader else { return candidacy.roleTimeoutMilliseconds }
        let timeout = options.leaderTimeoutMilliseconds
        return min(timeout > 0 ? timeout : .max, options.syncMilliseconds)
    }

    private var healthBeatMilliseconds: Int64 {
        max(1, roleTimeoutMilliseconds / Int64(EnsembleOptions.beatsPerTimeout))
    }

    private var nextHealthBeat: Instant {
        max(health.lastBeat, candidacy.attemptSince ?? .start).advanced(byMilliseconds: healthBeatMilliseconds)
    }
}
