import ConclaveCore

/// The size and the properties of one run. The same options, plan and code always produce the same run.
package struct SimulationOptions: Sendable, Equatable {
    package var seed: UInt64
    package var servers = 3
    /// The number of servers that do not vote. They are the last servers by index.
    package var observers = 0
    package var clients = 4
    /// The first server begins as the only voter; the ensemble grows to three, to five, and shrinks to three.
    package private(set) var resizes = false
    /// Whether disks are damaged and replaced, in addition to the faults of the profile.
    package var damagesDisks = false
    /// Server n and client n are one replica of a service, and share its crashes, pauses and partitions.
    package private(set) var isEmbedded = false
    /// Three of six hosts begin as members, and a ``Rollout`` changes the members as in an embedded ensemble.
    package private(set) var hasRollouts = false
    /// How long faults are allowed.
    package var safetyMilliseconds: Int64 = 10_000
    /// How soon after the last fault there must be a leader that all servers follow, and an answered write for each
    /// client.
    package var healingMilliseconds: Int64 = 20_000
    /// How soon after healing every request must be answered and all servers must have the same state.
    package var settlingMilliseconds: Int64 = 20_000
    package var network = NetworkProfile()
    /// If this is `nil`, links have unlimited bandwidth and work takes no time.
    package var physics: Physics?
    /// The range of times that one storage operation takes.
    package var syncMicroseconds: ClosedRange<Int64> = 60...400
    /// The maximum drift of a process's clock.
    package var driftPartsPerMillion: Int64 = 0
    /// The maximum delay with which a timer fires.
    package var timerJitterMicroseconds: Int64 = 500
    /// A run with more events than this fails, because some process evidently never becomes idle.
    package var eventLimit = 20_000_000
    /// Whether a violated invariant ends the run. If not, only a ``StepChecker`` can fail the run.
    package var hasJudges = true

    package init(seed: UInt64) { self.seed = seed }

    /// Makes this a run that resizes the ensemble. Two clients are enough, because such runs test the servers.
    package mutating func resize() { (resizes, servers, observers, clients) = (true, 5, 0, 2) }

    package mutating func rollOut() { (hasRollouts, servers, observers, clients) = (true, Rollout.hosts, 0, 2) }

    /// Pairs each voter with one client, and removes the observers.
    package mutating func embed() {
        servers -= observers
        (isEmbedded, observers, clients) = (true, 0, servers)
    }

    /// Draws sizes and speeds from the seed.
    package static func drawn(seed: UInt64) -> SimulationOptions {
        var random = SeededRandom(seed: seed ^ 0x6F70_7469_6F6E_7321)
        var options = SimulationOptions(seed: seed)
        options.servers = random.chance(perMille: 700) ? 3 : 5
        if random.chance(perMille: 200) {
            options.servers += 1
            options.observers = 1
        }
        options.clients = Int(random.between(2...5))
        // Half of the runs have a quiet network, so that the fault plan causes most of what happens in them.
        if random.chance(perMille: 500) { options.network = .drawn(using: &random) }
        let slowest = random.magnitude(100...20_000)
        options.syncMicroseconds = min(60, slowest)...slowest
        options.driftPartsPerMillion = random.chance(perMille: 500) ? 0 : random.magnitude(10...20_000)
        options.timerJitterMicroseconds = random.magnitude(1...5_000)
        // Many short runs find more bugs than a few long ones. Some runs are long, for bugs that take time to show.
        options.safetyMilliseconds = random.magnitude(1_500...10_000)
        return options
    }
}
