import ConclaveConsensus
import ConclaveCore
import ConclaveWire

/// What happens when the own disk is behind the ensemble.
///
/// Transactions that wait for the disk are in memory. Above ``EnsembleOptions/diskBacklogBytes`` a server takes no more of
/// them, whatever its role, until the disk gets on:
///
/// ```
/// learner   reads nothing from its leader   ─▶ the leader keeps what it has to say, as for anybody who does not read
/// leader    proposes nothing                ─▶ clients and learners wait for their answers, and ask for no more
/// ```
///
/// A disk that is behind by `syncLimit` is of no use to clients: they find another server. A leader then steps down if the
/// others can go on without it, and does not stand for election before its disk rests.
extension ReplicaMachine {
    /// Whether the disk can be given more.
    var diskTakesMore: Bool { disk.bytes < options.diskBacklogBytes }

    private var isLeaderPaused: Bool { pausedLink != nil && pausedLink == learnerLink }

    /// Stops reading from the leader, or goes on. Part of every turn.
    mutating func weighDisk() {
        guard let link = learnerLink, let waiting = learner?.waitingBytes else { return }
        let isBehind = disk.bytes + waiting >= options.diskBacklogBytes
        guard isBehind != isLeaderPaused else { return }
        pausedLink = isBehind ? link : nil
        if isBehind { learner?.paused() } else { learner?.resumed(now: now) }
        actions.append(.link(.setReading(link, !isBehind)))
    }

    /// When ``judgeDisk()`` has something to do. A leader judges itself when it judges its followers.
    var diskDeadline: Instant {
        guard let since = disk.waitsSince, isLeaderPaused, learner?.isServing == true else { return .distantFuture }
        return since.advanced(byMilliseconds: options.syncMilliseconds)
    }

    /// Gives up a role in which others wait for this server's disk.
    mutating func judgeDisk() {
        guard let since = disk.waitsSince else { return }
        let reason = "disk stall: a write has waited \(now.milliseconds(since: since)) ms for its sync"
        if leader?.isDispensable == true, now.milliseconds(since: since) >= options.syncMilliseconds {
            leave("stepping down, leads no longer: " + reason)
        } else if now >= diskDeadline {
            leave("follows no longer: " + reason)
        }
    }
}
