import ConclaveCore

/// Disks that are slow on all servers alike, as throttled cloud volumes are.
package struct SlowSyncs: Sendable, Equatable {
    /// From the loss of a leader until the next one serves, a server may wait for this many syncs in series: two
    /// batches of its log, the accepted epoch, the transactions that it lacks, and two for the current epoch.
    static let syncsInFailover: Int64 = 6
    /// The default session leaves this long for a failover: its hold window of 9.5 s, less 2.4 s between two pings, a
    /// second to notice a hung leader, and a second of the client's backoff.
    private static let allowedFailoverMilliseconds: Int64 = 5_100

    /// Each sync takes a random time from this range.
    package var milliseconds: ClosedRange<Int64>
    /// The disks are fast until their logs reach this transaction.
    package var onset: Zxid

    var failoverMilliseconds: Int64 { Self.syncsInFailover * milliseconds.upperBound }
    package var failoverFitsHoldWindow: Bool { failoverMilliseconds <= Self.allowedFailoverMilliseconds }

    fileprivate static func drawn(using random: inout SeededRandom) -> SlowSyncs {
        let most = random.chance(perMille: 700) ? random.between(300...3_000) : random.magnitude(1...3_000)
        let least = max(1, most / [1, 2, 6, 3_000][random.index(below: 4)])
        // If widely varying sync times began suddenly, the leader could not distinguish its first slow sync from a
        // stall.
        let isSudden = most <= 7 * least && random.chance(perMille: 800)
        let onset = Zxid(rawValue: isSudden ? 1 << 32 + random.between(5...30) : 0)
        return SlowSyncs(milliseconds: least...most, onset: onset)
    }
}

extension SimulationOptions {
    /// A minute of an ensemble with default settings, a fast network and ``SlowSyncs``.
    package static func withSlowDisks(seed: UInt64) -> SimulationOptions {
        var random = SeededRandom(seed: seed ^ 0x736C_6F77_6469_736B)
        var (options, physics) = (withPhysics(seed: seed), Physics())
        (physics.sites, physics.slowSyncs) = ([0], .drawn(using: &random))
        (options.physics, options.syncMicroseconds, options.safetyMilliseconds) = (physics, 60...200, 60_000)
        return options
    }
}

extension FaultPlan {
    /// One server dies or hangs, usually the leader, for longer than the slowest failover takes.
    static func withSlowDisks(using random: inout SeededRandom) -> FaultPlan {
        let kind: FaultKind = random.chance(perMille: 750) ? .kill : .pause
        let target: FaultTarget = random.chance(perMille: 800) ? .leader : .server(Int(random.below(64)))
        let fault = PlannedFault(
            kind, atMilliseconds: random.between(15_000...38_000), lastsMilliseconds: 20_000, target: target,
            choice: random.next())
        return FaultPlan(faults: [fault])
    }
}
