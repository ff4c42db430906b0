import ConclaveSystem
import Dispatch
import Recipes
import Synchronization
import TestLanes
import Testing

@testable import RecipesTesting

@Suite("Aiming faults at a service's coordinated work", .live)
struct CoordinatedWorkTests {
    private typealias Service = @Sendable (EnsembleClient, TestEnsemble) async throws -> Void

    /// Runs two replicas of a service, which also answer reads that need no lock.
    @discardableResult
    private static func run(
        _ kinds: [TestEnsemble.ReplicaFault.Kind] = [.freeze], faults: Int = 2, patience: Duration = .seconds(120),
        log: Heard<String> = Heard(), _ service: @escaping Service
    ) async throws -> [TestEnsemble.ReplicaFault] {
        var inflicted: [TestEnsemble.ReplicaFault] = []
        try await withPatientEnsemble { servers in
            inflicted = try await servers.run(
                replicas: 2, faults: faults, seed: 1, kinds: kinds, options: .patient, patience: patience, log: log.put
            ) { ensemble in
                try await withThrowingTaskGroup { group in
                    group.addTask { try await service(ensemble, servers) }
                    group.addTask { while !Task.isCancelled { try await servers.pausePoint("read") } }
                    for try await _ in group {}
                }
            }
        }
        return inflicted
    }

    private static func work(_ servers: TestEnsemble) async throws {
        while !Task.isCancelled { try await servers.pausePoint("work") }
    }

    private static func event(_ kind: RecipeEvent.Kind, _ recipe: String, _ path: String, token: UInt64 = 1)
        -> RecipeEvent
    {
        RecipeEvent(kind, of: recipe, at: path, token: token)
    }

    @Test("Faults strike inside a recipe's closure and name it, and a leader that exits at its loss is replaced")
    func aimed() async throws {
        let faults = try await Self.run(faults: 5) { ensemble, servers in
            try await MasterElection(ensemble, at: "/master").whileLeader { _ in try await Self.work(servers) }
        }
        // The reads may get the first fault on a machine that is slow to start the election.
        #expect(faults.suffix(2).allSatisfy { $0.description.hasSuffix("inside the election at /master") })
    }

    @Test("A handler that an event loop has started is struck")
    func eventLoop() async throws {
        try await withPatientEnsemble { servers in
            let faults = try await servers.run(
                replicas: 1, faults: 1, seed: 1, kinds: [.crash], options: .patient, patience: .seconds(120),
                log: { _ in }
            ) { ensemble in
                DispatchQueue.global().async {
                    Task {
                        try? await DistributedLock(ensemble, at: "/cart").withLock { _ in try await Self.work(servers) }
                    }
                }
                try await OneShot<Void>().wait()
            }
            #expect(faults.map(\.recipe?.path) == ["/cart"])
        }
    }

    @Test("The tasks of a replica that has exited pass no pause point")
    func exited() async throws {
        let refusals = Heard<Void>()
        try await withPatientEnsemble { servers in
            let run = Task {
                try await servers.run(
                    replicas: 1, faults: 1, seed: 1, kinds: [.deploy], options: .patient, settlingFor: .seconds(600),
                    patience: .seconds(120), log: { _ in }
                ) { _ in
                    Task { if (try? await Self.work(servers)) == nil { refusals.put(()) } }
                    try await OneShot<Void>().wait()
                }
            }
            await refusals.until { !$0.isEmpty }
            run.cancel()
            await #expect(throws: (any Error).self) { try await run.value }
        }
    }

    @Test("A service that migrates once is then struck wherever it pauses, and the log says so")
    func migration() async throws {
        let log = Heard<String>()
        let faults = try await Self.run(log: log) { ensemble, _ in
            try await DistributedLock(ensemble, at: "/migration").withLock { _ in }
        }
        #expect(faults.map(\.label) == ["read", "read"])
        #expect(log.values.first?.contains("2 of the faults struck outside any recipe's closure") == true)
    }

    /// Expects a run to throw with these words. A slow machine gets further attempts with more patience.
    private static func expectStall(saying parts: [String], _ makeService: () -> Service) async throws {
        var message = "every run has passed"
        for seconds in [1, 10, 120] {
            do {
                try await run([.deploy], faults: 10, patience: .seconds(seconds), makeService())
            } catch let failure as TestEnsemble.RunFailure {
                if parts.allSatisfy(failure.message.contains) { return }
                message = failure.message
            }
        }
        Issue.record("\(message)")
    }

    @Test("A deadlock beside reads ends the run, with what each replica holds and awaits")
    func deadlock() async throws {
        let parts = ["holds the lock at /a, and waits for the lock at /b", "/b, and waits for the lock at /a"]
        try await Self.expectStall(saying: parts) {
            let (started, holders) = (Heard<EnsembleClient>(), Heard<Void>())
            return { ensemble, _ in
                started.put(ensemble)
                let paths = started.values.first === ensemble ? ["/a", "/b"] : ["/b", "/a"]
                try await DistributedLock(ensemble, at: paths[0]).withLock { _ in
                    holders.put(())
                    await holders.until { $0.count >= 2 }
                    try await DistributedLock(ensemble, at: paths[1]).withLock { _ in }
                }
            }
        }
    }

    @Test("A run throws if its schedule never becomes due, although reads go on")
    func idleSchedule() async throws {
        try await Self.expectStall(saying: ["no job of the schedule at /job has become due"]) {
            { ensemble, servers in
                let schedule = Schedule(ensemble, at: "/job", try Timetable("0 0 29 2 *"))
                try await schedule.run { _ in try await Self.work(servers) }
            }
        }
    }

    @Test("A failed check ends the run at the guilty fault, even if the service catches the error")
    func failedCheck() async throws {
        let failure = try await #require(throws: TestEnsemble.RunFailure.self) {
            try await Self.run(faults: 100) { ensemble, servers in
                try await Singleton(ensemble, at: "/master").run { term in
                    while term.isLeading, !Task.isCancelled { try await servers.pausePoint("work") }
                    if !term.isLeading { try servers.failRun("a late write") }
                }
            }
        }
        #expect(failure.message.hasSuffix("failed a check inside the election at /master: a late write"))
        #expect(failure.faults.last?.replica == failure.replica)
    }

    @Test("A failed check in a detached task ends the run too")
    func detachedCheck() async throws {
        let failure = try await #require(throws: TestEnsemble.RunFailure.self) {
            try await Self.run(faults: 100) { _, servers in
                _ = await Task.detached { try servers.failRun("a late write") }.result
            }
        }
        #expect(failure.message == "a late write")
    }

    @Test("Waiters expect work only at a lock that has been worked under and given up by choice")
    func standbys() {
        for (recipe, hasWorked, isFinished, isExpected) in [
            ("election", true, true, false), ("lock", false, true, false), ("lock", true, false, false),
            ("lock", true, true, true),
        ] {
            var work = CoordinatedWork()
            let hold = RecipeStep(.hold, of: recipe, at: "/a")
            _ = work.waitBegan(RecipeStep(.wait, of: recipe, at: "/a"), within: nil, by: 2)
            #expect(work.isExpected)
            work.closureBegan(hold, by: 3)
            if hasWorked { _ = work.reached(in: hold, by: 3) }
            work.closureEnded(hold, by: 3, isFinished: isFinished)
            work.happened(Self.event(.granted, recipe, "/a"), at: 1)
            #expect(work.isExpected == isExpected)
        }
    }

    @Test("A task that outlives the closure in which it began is no longer coordinated work")
    func outlivingTask() {
        var work = CoordinatedWork()
        let hold = RecipeStep(.hold, of: "lock", at: "/a")
        work.closureBegan(hold, by: 1)
        #expect(work.reached(in: hold, by: 1) == hold)
        work.closureEnded(hold, by: 1, isFinished: true)
        #expect(work.reached(in: hold, by: 1) == nil)
    }

    @Test("A schedule that is never due is expected only until another recipe has run a closure")
    func scheduleBesideOtherWork() {
        var work = CoordinatedWork()
        work.happened(Self.event(.granted, "schedule", "/job/schedulers"), at: 1)
        #expect(work.isExpected)
        work.closureBegan(RecipeStep(.hold, of: "lock", at: "/migration"), by: 1)
        #expect(!work.isExpected && work.idleSchedules == ["/job"])
    }

    @Test("A pause point belongs to a lock that was acquired without a closure, but not to a worker number")
    func withoutClosure() {
        var work = CoordinatedWork()
        work.happened(Self.event(.granted, "worker number", "/workers"), at: 1)
        #expect(work.reached(in: nil, by: 1) == nil)
        work.happened(Self.event(.granted, "lock", "/a"), at: 1)
        #expect(work.reached(in: nil, by: 1)?.path == "/a" && work.reached(in: nil, by: 2) == nil)
        work.happened(Self.event(.released, "lock", "/a"), at: 1)
        #expect(work.reached(in: nil, by: 1) == nil)
    }

    @Test("An election is missing its leader only if nobody has led since the loss", arguments: [false, true])
    func deposed(hasSuccessor: Bool) {
        var work = CoordinatedWork()
        work.happened(Self.event(.granted, "election", "/a"), at: 1)
        for kind in hasSuccessor ? [RecipeEvent.Kind.granted, .released] : [] {
            work.happened(Self.event(kind, "election", "/a", token: 2), at: 2)
        }
        work.happened(Self.event(.lost, "election", "/a"), at: 1)
        #expect(work.isExpected == !hasSuccessor)
    }

    @Test("Expected work counts as stalled after the patience, unless closures keep beginning", arguments: [0, 5])
    func stalled(closures: Int) {
        var (work, aim) = (CoordinatedWork(), FaultAim(patience: .seconds(10), now: .start))
        func look(at seconds: Int64) -> FaultAim.Verdict {
            aim.look(at: work, arrivals: 0, now: Instant.start.advanced(by: .seconds(seconds)))
        }
        #expect(look(at: 0) == .anywhere)
        _ = work.waitBegan(RecipeStep(.wait, of: "lock", at: "/a"), within: nil, by: 1)
        #expect(look(at: 60) == .coordinatedWork)
        for _ in 0..<closures { work.closureBegan(RecipeStep(.hold, of: "lock", at: "/a"), by: 1) }
        #expect(look(at: 69) == .coordinatedWork)
        #expect(look(at: 70) == (closures == 0 ? .stalled : .anywhere))
    }
}
