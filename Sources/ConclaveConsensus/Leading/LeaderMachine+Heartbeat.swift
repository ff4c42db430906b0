import ConclaveCore
import ConclaveWire

/// Heartbeats: followers notice by them that their leader hangs, and a leader that its network, disk or processor has failed.
extension LeaderMachine {
    struct Heartbeat: Sendable {
        var next = Instant.start
        /// How far the own log was durable at the last beat.
        var synced = Zxid.zero
        /// Beats in a row at which the own disk had not got on, although those of a quorum had.
        var stalled = 0
        var starvation = Starvation()
    }

    var nextBeat: Instant { phase >= .leading && options.beatMilliseconds > 0 ? heartbeat.next : .distantFuture }

    /// To be called before a tick.
    /// - Parameter waitedMilliseconds: for how long the thread has waited for a processor so far; asked once for each beat.
    package mutating func weighProcessor(now: Instant, _ waitedMilliseconds: () -> Int64?) {
        guard now >= nextBeat, let waited = waitedMilliseconds() else { return }
        heartbeat.starvation.beat(now: now, waitedMilliseconds: waited)
    }

    /// - Parameter limit: how many beats a fault may last.
    mutating func beat(now: Instant, limit: Int) {
        heartbeat.next = now.advanced(byMilliseconds: options.beatMilliseconds)
        pingAll(now: now)
        guard !isRelay else { return }
        for slot in learners.indices { learners[slot].silentBeats += 1 }
        let synced = acknowledgements.first { $0.server == options.myID }?.through ?? epochStart
        if synced != heartbeat.synced || synced >= lastCommitted { heartbeat.stalled = 0 }
        if synced < lastCommitted { heartbeat.stalled += 1 }
        heartbeat.synced = synced
        // If the others cannot do without this server, an election helps nobody.
        guard isDispensable else { return }
        let time = Int64(limit) * options.beatMilliseconds
        if heartbeat.stalled >= limit {
            giveWay("the disk has not synced for \(time) ms, while those of the others have")
        } else if !hearsQuorum(within: limit) {
            giveWay("quorum lost: no quorum was heard for \(time) ms")
        } else if heartbeat.starvation.milliseconds > time / 4 * 3 {
            actions.append(.starved)
            giveWay("CPU starvation: it got hardly any processor time for \(heartbeat.starvation.milliseconds) ms")
        }
    }

    /// Apache's followers may be silent for as long as `syncLimit` allows: they pause to collect garbage. In the middle of a packet
    /// a follower has twice the time: behind a lost segment nothing arrives until TCP has repeated it.
    private func hearsQuorum(within beats: Int) -> Bool {
        decides { server in
            server == options.myID
                || learners.contains {
                    let limit = $0.decoder.pendingBytes > 0 ? 2 * beats : beats
                    return $0.serverID == server && !$0.isObserver
                        && ($0.silentBeats < limit || $0.leaseMilliseconds == nil)
                }
        }
    }

    private mutating func giveWay(_ reason: String) {
        actions.append(.standAside)
        stepDown(reason)
    }
}
