import ClusterSimulation
import ConclaveCore
import ConclaveSimulator
import RecipeSimulation
import TestLanes
import Testing

/// Replicas that consist of a server and a client. `simulate --embedded` runs any number of seeds.
@Suite(.aside) struct EmbeddedSimulationTests {
    /// Returns a run on a quiet network, in which the replicas compete for a lock and a singleton.
    private func replicas(
        _ faults: [PlannedFault], count: Int = 3
    ) -> Simulation<ReplicaServer, RecipeClient> {
        var options = SimulationOptions(seed: 1)
        (options.servers, options.safetyMilliseconds) = (count, 3_000)
        options.embed()
        var scenario = Scenario(options, families: [.lock])
        scenario.places = [.init(family: .lock, name: "lock"), .init(family: .election, name: "singleton")]
        (scenario.actors, scenario.restMilliseconds, scenario.holdMilliseconds) = (2, 100, 50)
        let servers = RecipeSweep.embedded(.none).serverSetup
        return Simulation(
            options, plan: FaultPlan(faults: faults), servers: servers, clients: .init(scenario: scenario))
    }

    /// Returns a fault that begins after one second. Faults of clients hit the client of the first replica.
    private func fault(_ kind: FaultKind, server: Int = 0, milliseconds: Int64 = 100) -> PlannedFault {
        PlannedFault(kind, atMilliseconds: 1_000, lastsMilliseconds: milliseconds, target: .server(server), choice: 0)
    }

    @Test(
        "A replica's server and client crash and restart together, and a surviving session file ends the old session",
        arguments: [(FaultKind.kill, true), (.killClient, true), (.powerLoss, false), (.emptyDisk, false)])
    func crash(_ kind: FaultKind, keepsFile: Bool) throws {
        var run = replicas([fault(kind)])
        run.advance(milliseconds: 900)
        let session = try #require(run.clients[0]?.journal.session)
        run.advance(milliseconds: 120)
        #expect(run.world.processes.map(\.isUp) == [false, true, true, false, true, true])
        run.advance(milliseconds: 280)
        #expect(run.world.processes.map(\.incarnation) == [2, 1, 1, 2, 1, 1])
        let isEnded = run.world.view.committedEntries.contains { $0.kind == .closeSession && $0.session == session }
        #expect(isEnded == keepsFile)
        #expect(run.world.violation == nil)
    }

    @Test(
        "A replica's server restarts after a disk failure, while its client keeps running",
        arguments: [FaultKind.failDisk, .fillDisk])
    func failedDisk(_ kind: FaultKind) {
        var run = replicas([fault(kind)])
        let report = run.run()
        #expect(report.violation == nil)
        #expect(run.world.processes[0].incarnation > 1)
        #expect(run.world.processes[3].incarnation == 1)
    }

    @Test(
        "A simulated pause stops a replica's server and its client together",
        arguments: [FaultKind.pause, .pauseClient])
    func pause(_ kind: FaultKind) {
        var run = replicas([fault(kind, milliseconds: 500)])
        run.advance(milliseconds: 1_100)
        let paused = run.world.processes.indices.filter { run.world.processes[$0].pausedUntil > run.world.time }
        #expect(paused == [0, 3])
    }

    @Test(
        "A simulated partition cuts a replica's server and client off from all processes except each other",
        arguments: [FaultKind.isolate, .isolateFromServers, .isolateClient])
    func partition(_ kind: FaultKind) {
        var run = replicas([fault(kind, milliseconds: 500)])
        run.advance(milliseconds: 1_100)
        for process in [0, 3] { #expect((0..<6).filter { !run.isCut(process, $0) } == [0, 3]) }
    }

    @Test(
        "Replicas recover their data from the leader when a minority of them lose their volumes",
        arguments: [(3, 1), (5, 2)])
    func lostMinority(count: Int, lost: Int) {
        var run = replicas((0..<lost).map { fault(.emptyDisk, server: $0) }, count: count)
        let report = run.run()
        #expect(report.violation == nil)
        #expect(report.tallies["servers healed by a leader"] == lost)
        #expect(report.tallies["terms of singletons", default: 0] > 0)
    }

    @Test("Two of three replicas with lost volumes start no new history while the third is down")
    func lostMajority() {
        let faults = [fault(.kill, server: 2, milliseconds: 2_000), fault(.emptyDisk), fault(.emptyDisk, server: 1)]
        var run = replicas(faults)
        let report = run.run()
        #expect(report.violation == nil)
        #expect(report.tallies["runs that need an operator"] == 1)
    }

    @Test(
        "An empty replica and a member that crashed during the first start elect no leader until the data is back",
        arguments: [0, 2])
    func neverJoined(latecomer: Int) {
        var run = replicas([])
        run.begin()
        while run.world.view.servers[latecomer].acceptedEpoch == 0, run.step() {}
        run.kill(latecomer, powerLoss: false, survival: .everything, restartAt: nil)
        run.advance(milliseconds: 1_500)
        #expect(run.world.view.lastCommitted > .zero)

        for server in 0..<3 { run.kill(server, powerLoss: false, survival: .everything, restartAt: nil) }
        run.replaceDisk(of: 1)
        for server in [1, latecomer] { run.startReplica(of: server) }
        run.advance(milliseconds: 1_200)
        #expect(run.world.view.leader == nil)

        // The member with the data returns when the faults end.
        run.advance(milliseconds: 5_000)
        #expect(run.world.violation == nil)
        #expect(run.world.view.leader != nil)
    }

    @Test("Rolling deploys that add, remove and rename members take effect safely while servers crash")
    func rollouts() {
        let sweep = ClusterSweep(.crashes, servers: .init(), clients: .init()) { seed in
            var options = SimulationOptions(seed: seed)
            options.rollOut()
            options.safetyMilliseconds = 3_000
            return options
        }
        let report = sweep.run(1...Replay.seedCount(orElse: 3))
        for failure in report.failures { #expect(failure.violation == nil, "seed \(failure.options.seed)") }
        for tally in ["members added", "members removed", "members renamed"] {
            #expect(report.tallies[tally, default: 0] > 0, "\(tally)")
        }
    }

    @Test("Locks and singletons keep their guarantees while embedded replicas crash and lose volumes")
    func seeds() {
        let report = RecipeSweep.embedded(.crashes, families: [.lock, .election]).run(1...Replay.seedCount(orElse: 4))
        for failure in report.failures { #expect(failure.violation == nil, "seed \(failure.options.seed)") }
        for tally in [
            "grants by the local server", "grants by another server", "volumes lost", "restarts with a session file",
        ] {
            #expect(report.tallies[tally, default: 0] > 0, "\(tally)")
        }
    }
}
