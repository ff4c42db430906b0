import ConclaveCore
import Recipes
import RecipesTesting
import TestLanes
import Testing

@Suite("The clock of a test ensemble", .live)
struct EnsembleClockTests {
    private static let hour = Duration.seconds(3_600)

    @Test("Advancing the test clock by an hour times out a lock waiter, while the holder keeps the lock")
    func deadline() async throws {
        try await withTestEnsemble(servers: 1) { ensemble in
            let grant = try await DistributedLock(try await ensemble.connect(options: .patient), at: "/l").acquire()
            let other = DistributedLock(try ensemble.ensembleClient(options: .patient), at: "/l")
            let waiter = Task { try await other.acquire(timeout: Self.hour) }
            try await ensemble.clock.untilWaiting()
            try await ensemble.advance(by: Self.hour / 2)
            try await ensemble.clock.untilWaiting(longerThan: Self.hour / 4)
            try await ensemble.advance(by: Self.hour / 2)
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: "/l")) { try await waiter.value }
            try await grant.guarded([.create("/proof", [])])
            #expect(grant.isHeld)
        }
    }

    @Test("A disconnected session survives a short advance of the test clock, and expires after its timeout")
    func sessions() async throws {
        try await withPatientEnsemble { ensemble in
            let client = try await ensemble.connect(options: .patient)
            let grant = try await DistributedLock(client, at: "/l").acquire()
            try await ensemble.cutOff(client)
            #expect(client.state == .suspended)
            try await ensemble.advance(by: .seconds(5))
            try await ensemble.recover()
            try await grant.guarded([.create("/proof", [])])

            try await ensemble.cutOff(client)
            try await ensemble.advance(by: .seconds(60))
            #expect(!grant.isHeld)
            #expect(try await grant.lost() != nil)
            let next = try await DistributedLock(try await ensemble.connect(options: .patient), at: "/l").acquire(
                timeout: .seconds(20))
            #expect(next.token > grant.token)
        }
    }

    @Test("The test clock's time of day applies to both a client's delay queue and the servers' timestamps")
    func timeOfDay() async throws {
        try await withTestEnsemble(servers: 1) { ensemble in
            let client = try await ensemble.connect(options: .patient)
            ensemble.clock.setTimeOfDay(milliseconds: 1_000_000_000)
            let queue = DelayQueue<String>(client, at: "/q")
            try await queue.put("later", after: Self.hour)
            #expect(try await queue.tryTake() == nil)
            try await ensemble.advance(by: Self.hour)
            #expect(try await queue.take() == "later")
            let made = try await client.create("/now").stat.ctime
            #expect((1_003_600_000...ensemble.clock.timeOfDayMilliseconds).contains(made))
        }
    }

    @Test("A test ensemble refuses to move its clock backwards or to cut off a client that it did not create")
    func refusals() async throws {
        try await withTestEnsemble(servers: 1) { ensemble in
            await #expect(throws: ZooKeeperError(.badArguments)) { try await ensemble.advance(by: .seconds(-1)) }
            let stranger = try await ZooKeeperClient.connect(to: ensemble.connectString)
            await #expect(throws: ZooKeeperError(.badArguments)) { try await ensemble.cutOff(stranger) }
            await stranger.close()
        }
    }
}
