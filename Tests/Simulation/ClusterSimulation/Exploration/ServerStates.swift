import ConclaveSimulator

/// Numbers every state in which a single server has been seen, and caches the result of each input in that state.
///
/// An ensemble has far more states than its servers have, so one run of the real machine serves many steps of the
/// ensemble.
final class ServerStates {
    typealias Input = SimulatedServerHarness<ReplicaServer>.Input
    typealias Output = SimulatedServerHarness<ReplicaServer>.Output

    final class State {
        let bench: SimulatedServerHarness<ReplicaServer>
        fileprivate var successors: [Input: (state: Int, output: Output)] = [:]

        fileprivate init(_ bench: SimulatedServerHarness<ReplicaServer>) { self.bench = bench }
    }

    /// All states, by number. The first ones are those of the servers before their first start.
    private(set) var all: [State]
    private var numbers: [Int: Int] = [:]
    private var fingerprint = Fingerprint()
    private(set) var options = SimulationOptions(seed: 1)
    private var setup: ReplicaServer.Setup

    init(_ bounds: ExplorationBounds, planted: PlantedBug?) {
        (options.servers, options.clients) = (bounds.servers, 0)
        setup = ReplicaServer.Setup(planted: planted)
        setup.adjust = { cluster in
            // Turn off everything that a server does spontaneously, because it would multiply the states.
            (cluster.leaderTimeoutMilliseconds, cluster.leaseMilliseconds, cluster.triesLeases) = (0, 0, false)
            (cluster.hasDefaultUpkeep, cluster.snapshotEvery, cluster.shortagePerMille) = (true, 1_000, 0)
            (cluster.commitLogCount, cluster.containerMilliseconds) = (100, 600_000)
            (cluster.burstBytes, cluster.sliceBytes) = (4_096, 4_096)
            (cluster.sendsPulses, cluster.turnNanoseconds, cluster.sendWindowBytes) = (false, nil, .max)
            cluster.outstandingBytes = .max
            cluster.forceSnapshotSync = bounds.sendsSnapshots
        }
        all = (0..<bounds.servers).map { State(SimulatedServerHarness(process: $0)) }
    }

    func successor(of number: Int, on input: Input) -> (state: Int, output: Output) {
        if let known = all[number].successors[input] { return known }
        var bench = all[number].bench
        let output = bench.take(input, options, setup)
        let hash = fingerprint.of(bench)
        let next = numbers[hash] ?? all.count
        if next == all.count {
            numbers[hash] = next
            all.append(State(bench))
        }
        all[number].successors[input] = (next, output)
        return (next, output)
    }
}
