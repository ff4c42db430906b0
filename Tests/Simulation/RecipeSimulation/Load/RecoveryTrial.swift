import ClusterSimulation
import ConclaveSimulator

/// Runs a ``ServiceLoad`` with and without its disturbance. Soon afterwards, both runs must succeed equally often.
package struct RecoveryTrial: Sendable {
    /// The sessions outlast every disturbance, so that the clients keep whatever state it has left.
    static let sessionTimeout = Duration.seconds(20)

    private struct Run: Sendable {
        let requests: [(milliseconds: Int64, hasSucceeded: Bool)]
        let violation: Violation?

        /// The share of successes among the requests that arrived in this time, in percent.
        func share(in time: Range<Int64>) -> Int {
            let arrived = requests.filter { time.contains($0.milliseconds) }
            return 100 * arrived.count(where: \.hasSucceeded) / max(1, arrived.count)
        }
    }

    package let load: ServiceLoad
    private let calm: Run
    private let disturbed: Run

    package init(_ load: ServiceLoad) {
        var undisturbed = load
        undisturbed.disturbance = nil
        (self.load, calm, disturbed) = (load, Self.run(undisturbed), Self.run(load))
    }

    /// Why the trial has failed, or `nil` if the load has recovered.
    package var failure: String? {
        if let violation = calm.violation ?? disturbed.violation { return "\(violation)" }
        let time = ServiceLoad.judgedMilliseconds
        let (expected, found) = (calm.share(in: time), disturbed.share(in: time))
        guard expected < 95 || found < expected - 5 else { return nil }
        return "\(found)% of the calls succeed from 3 s after the disturbance, and \(expected)% without it"
    }

    /// Whether the disturbance has made any call fail.
    package var hasHurt: Bool {
        let time = 0..<ServiceLoad.disturbedMilliseconds.upperBound
        return disturbed.share(in: time) < calm.share(in: time)
    }

    /// One line for each run, with the percentage of successes in each half second.
    package var timelines: [String] {
        let starts = stride(from: ServiceLoad.beginMilliseconds, to: ServiceLoad.judgedMilliseconds.upperBound, by: 500)
        return [("undisturbed", calm), ("disturbed", disturbed)].map { name, run in
            "\(name): \(starts.map { run.share(in: $0..<$0 + 500) })"
        }
    }

    private static func run(_ load: ServiceLoad) -> Run {
        let end = ServiceLoad.judgedMilliseconds.upperBound + load.longTimeoutMilliseconds
        var options = SimulationOptions(seed: load.seed)
        (options.clients, options.safetyMilliseconds) = (1 + load.handlers, 2 * end)
        // The network is that of one rack, so that the load stays below the capacity of each recipe.
        (options.network.spikesPerMille, options.network.jitterMicroseconds) = (0, 100)
        var servers = ReplicaServer.Setup()
        servers.allowSessions(upToMilliseconds: sessionTimeout.components.seconds * 1_000)
        var simulation = Simulation<ReplicaServer, LoadClient>(
            options, plan: load.faults, servers: servers, clients: load)
        simulation.advance(milliseconds: end)
        let programs = simulation.clients.compactMap { $0?.program }
        defer { for program in programs { program.end() } }
        return Run(requests: programs.flatMap(\.requests), violation: simulation.world.violation)
    }
}
