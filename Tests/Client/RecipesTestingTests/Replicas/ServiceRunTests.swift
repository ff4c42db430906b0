import ConclaveSystem
import Recipes
import Synchronization
import TestLanes
import Testing

@testable import RecipesTesting

@Suite("Running replicas of a service under faults", .live)
struct ServiceRunTests {
    private struct Broken: Error {}

    /// Bounds a wait that ends by itself long before, even on a slow machine.
    private static let patience = Duration.seconds(120)

    @Test("A seed always gives the same plan, with the kinds in their proportions")
    func plan() {
        let plan = PlannedFault.plan(10, of: [.freeze, .crash, .freeze, .deploy, .freeze], seed: -7)
        #expect(plan == PlannedFault.plan(10, of: [.freeze, .crash, .freeze, .deploy, .freeze], seed: -7))
        #expect(plan != PlannedFault.plan(10, of: [.freeze, .crash, .freeze, .deploy, .freeze], seed: 8))
        #expect([.freeze, .crash, .deploy].map { kind in plan.count { $0.kind == kind } } == [6, 2, 2])
        #expect(Set((1...20).map { PlannedFault.plan(1, of: [.freeze, .crash], seed: $0)[0].kind }).count == 2)
    }

    @Test("A frozen holder wakes up after its session has expired, and finds its grant invalid")
    func freeze() async throws {
        try await withPatientEnsemble { servers in
            let (observer, awakenings) = (try await servers.connect(options: .patient), Heard<[String]>())
            let faults = try await servers.run(
                replicas: 1, faults: 1, seed: 1, kinds: [.freeze], options: .patient, patience: Self.patience,
                log: { _ in }
            ) { ensemble in
                _ = try? await DistributedLock(ensemble, at: "/lock").withLock { grant in
                    while grant.isHeld { try await servers.pausePoint("write") }
                    // This closure is about to be cancelled, which would end the request.
                    let holders = Task {
                        try await observer.sync("/")
                        return try await Contenders(observer, at: "/lock").list()
                    }
                    awakenings.put(try await holders.value.map(\.identity))
                }
                try await OneShot<Void>().wait()
            }
            #expect(awakenings.values == [[]])
            #expect(
                faults.map(\.description) == [
                    "freeze of replica 1 at \"write\", \(faults[0].place), inside the lock at /lock"
                ])
            #expect(faults[0].place.hasPrefix(#fileID))
        }
    }

    @Test("A crashed replica reaches no server and passes no pause point, and a new replica takes its lock")
    func crash() async throws {
        try await withPatientEnsemble { servers in
            let (holders, afterCrash) = (Heard<Void>(), Heard<Bool>())
            try await servers.run(
                replicas: 1, faults: 2, seed: 1, kinds: [.crash], options: .patient, patience: Self.patience,
                log: { _ in }
            ) { ensemble in
                try await DistributedLock(ensemble, at: "/lock").withLock { _ in
                    holders.put(())
                    do {
                        while !Task.isCancelled { try await servers.pausePoint() }
                    } catch {
                        let cleanup = Task {
                            [
                                (try? await ensemble.session.create("/cleanup")) != nil,
                                (try? await servers.pausePoint()) != nil,
                            ]
                        }
                        for hasWorked in await cleanup.value { afterCrash.put(hasWorked) }
                    }
                }
            }
            #expect(holders.values.count >= 2)
            #expect(afterCrash.values == [false, false, false, false])
        }
    }

    @Test("A deploy cancels a replica and starts another, and the run leaves no replica and no session behind")
    func deploy() async throws {
        try await withPatientEnsemble { servers in
            let (started, ended, log) = (Heard<EnsembleClient>(), Heard<Void>(), Heard<String>())
            try await servers.run(
                replicas: 1, faults: 3, seed: 1, kinds: [.deploy], options: .patient, patience: Self.patience,
                log: log.put
            ) { ensemble in
                started.put(ensemble)
                defer { ended.put(()) }
                try await ensemble.session.create("/replica-", mode: .ephemeralSequential)
                while !Task.isCancelled { try await servers.pausePoint() }
            }
            #expect(started.values.count == 4 && ended.values.count == 4)
            #expect(started.values.allSatisfy { !$0.isConnected })
            let names = try await servers.connect(options: .patient).children(of: "/", consistency: .latest).names
            #expect(names == ["zookeeper"])
            #expect(log.values.count == 1 && log.values[0].split(separator: "\n").count == 5)
        }
    }

    @Test("A run throws the error of a replica together with the replica's number")
    func throwing() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let failure = try await #require(throws: TestEnsemble.RunFailure.self) {
                try await servers.run(replicas: 1, faults: 1, seed: 1, log: { _ in }) { _ in throw Broken() }
            }
            #expect(failure.replica == 1 && failure.underlying is Broken)
        }
    }

    @Test("A run reports a replica that ignores its cancellation, whose pause points throw from then on")
    func notStopping() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let end = OneShot<Void>()
            let failure = try await #require(throws: TestEnsemble.RunFailure.self) {
                try await servers.run(replicas: 1, faults: 0, seed: 1, patience: .milliseconds(50), log: { _ in }) {
                    _ in
                    do {
                        while true { try await servers.pausePoint() }
                    } catch {
                        end.fire(())
                    }
                }
            }
            #expect(failure.replica == 1 && failure.underlying == nil)
            try await end.wait()
        }
    }

    @Test("A run throws if the service reaches too few pause points", arguments: [0, 1, 10])
    func tooFew(faults: Int) async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let failure = try await #require(throws: TestEnsemble.RunFailure.self) {
                try await servers.run(replicas: 2, faults: faults, seed: 1, patience: Self.patience, log: { _ in }) {
                    _ in
                    try await Task.detached { try await servers.pausePoint() }.value
                }
            }
            #expect(failure.replica == nil && failure.message.hasPrefix("too few pause points"))
        }
    }

    @Test("A run throws if no other replica works during any freeze, as when the lock belongs to another client")
    func noTakeover() async throws {
        try await withPatientEnsemble { servers in
            let (lock, log) = (
                DistributedLock(try await servers.connect(options: .patient), at: "/lock"), Heard<String>()
            )
            let failure = try await #require(throws: TestEnsemble.RunFailure.self) {
                try await servers.run(
                    replicas: 2, faults: 1, seed: 1, kinds: [.freeze], patience: Self.patience, log: log.put
                ) { _ in
                    try await lock.withLock { _ in while !Task.isCancelled { try await servers.pausePoint() } }
                }
            }
            #expect(failure.replica == nil && failure.message.contains("no other replica"))
            #expect(log.values.first?.hasSuffix("No other replica worked during fault 1.") == true)
        }
    }

    @Test("A cancelled run stops its replicas, also one that is held at a pause point")
    func cancelled() async throws {
        try await withPatientEnsemble { servers in
            let (started, ended) = (Heard<Void>(), Heard<Void>())
            let run = Task {
                try await servers.run(replicas: 2, faults: 1_000, seed: 1, patience: Self.patience, log: { _ in }) {
                    _ in
                    started.put(())
                    defer { ended.put(()) }
                    while !Task.isCancelled { try await servers.pausePoint() }
                }
            }
            await started.until { $0.count > 2 }
            run.cancel()
            let error = await #expect(throws: (any Error).self) { try await run.value }
            #expect(error?.isCancellation == true && ended.values.count == started.values.count)
        }
    }

    @Test("A pause point does nothing outside a run, and a run refuses impossible numbers")
    func outside() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            try await servers.pausePoint()
            for (replicas, faults) in [(0, 1), (101, 1), (1, -1), (1, 100_001)] {
                await #expect(throws: ZooKeeperError(.badArguments)) {
                    try await servers.run(replicas: replicas, faults: faults, seed: 1) { _ in }
                }
            }
        }
    }

    @Test("A client that is cut off stays cut off in its next sessions, until the ensemble recovers")
    func cutOff() async throws {
        try await withPatientEnsemble { servers in
            let ensemble = try servers.ensembleClient(options: .patient)
            try await ensemble.ready()
            let first = ensemble.session
            try await servers.cutOff(first)
            try await servers.advance(by: .seconds(600))
            #expect(ensemble.session !== first)
            let error = await #expect(throws: ZooKeeperError.self) {
                try await DistributedLock(ensemble, at: "/lock").tryAcquire()
            }
            #expect(error?.code == .connectionLoss)
            try await servers.recover()
            try await DistributedLock(ensemble, at: "/lock").withLock { _ in }
        }
    }
}
