import ClusterSimulation
import ConclaveSimulator
import Foundation
import TestLanes
import Testing

/// The real servers and clients under faults, a few seeds of each kind; `simulate` runs as many as one likes.
@Suite(.aside) struct ClusterTests {
    private static let filter = "ClusterTests"

    @Test("A simulated cluster violates no guarantee under each fault profile", arguments: FaultProfile.all.map(\.name))
    func promises(_ name: String) throws {
        let profile = try #require(FaultProfile.named(name))
        let sweep = ClusterSweep(profile, servers: .init(), clients: .init()) { seed in
            var options = SimulationOptions.drawn(seed: seed)
            options.safetyMilliseconds = 2_500
            return options
        }
        if let (seed, chosen) = Replay.chosen {
            guard chosen == profile else { return }
            return Replay.show(sweep.run(seed: seed, keepsTrace: true), profile, filter: Self.filter)
        }
        let report = sweep.run(1...Replay.seedCount(orElse: 2))
        expectKept(report, profile, filter: Self.filter)
        #expect(report.idleRuns == 0)
    }

    @Test("A simulated cluster violates no guarantee while it grows, shrinks and loses disks")
    func upheaval() {
        let sweep = ClusterSweep(.everything, servers: .init(), clients: .init()) { seed in
            var options = SimulationOptions.drawn(seed: seed)
            options.resize()
            (options.safetyMilliseconds, options.damagesDisks) = (3_000, true)
            return options
        }
        let report = sweep.run(1...2)
        #expect(report.failures.map(\.violation) == [])
        #expect(report.tallies["changes of the ensemble"] == 6 && report.tallies["servers healed by a leader"] != 0)
    }

    @Test("A cluster violates no guarantee when ticks and session limits differ between servers and across restarts")
    func unequalServers() {
        let sweep = ClusterSweep(.everything, servers: .init(variesTimeouts: true), clients: .init()) { seed in
            var options = SimulationOptions.drawn(seed: seed)
            options.safetyMilliseconds = 3_000
            return options
        }
        let report = sweep.run(1...Replay.seedCount(orElse: 3))
        #expect(report.failures.map(\.violation) == [])
        #expect(report.idleRuns == 0)
    }

    @Test("Clients that change servers with writes in flight and reuse xids get the results of their own requests")
    func moves() {
        var servers = ReplicaServer.Setup()
        servers.finishesInput = true
        let sweep = MovingSweep(.everything, servers: servers, clients: ()) { seed in
            var options = SimulationOptions.drawn(seed: seed)
            options.safetyMilliseconds = 2_500
            return options
        }
        let report = sweep.run(1...Replay.seedCount(orElse: 3))
        #expect(report.failures.map(\.violation) == [])
        #expect(report.tallies["moves with writes in flight", default: 0] > 100)
    }

    @Test("A cluster with an old Apache server and clients that behave like Curator and kazoo violates no guarantee")
    func foreignParties() {
        var servers = ReplicaServer.Setup()
        servers.hasForeignParties = true
        let report = ForeignSweep(.everything, servers: servers, clients: ()).run(1...Replay.seedCount(orElse: 4))
        #expect(report.failures.map(\.violation) == [])
        #expect(report.tallies["links that failed during a login", default: 0] > 0)
    }

    @Test("A simulation with the same seed gives the same trace in two processes", .runs(.simulate))
    func determinism() async throws {
        let sweep = ClusterSweep(.everything, servers: .init(), clients: .init())
        let digest = "\(sweep.run(seed: 7).digest)"
        // Sets and dictionaries hash with another seed there.
        let process = Process()
        process.executableURL = URL(filePath: BuiltProgram.simulate.path)
        process.arguments = ["--replay", "7", "--profile", "everything", "--lines", "0"]
        let text = try await process.runForOutput()
        #expect(process.terminationStatus == 0)
        #expect(text.contains("trace \(digest)"))
    }
}
