import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Round trips of recipes", .virtual)
struct RoundTripTests {
    enum Contest: CaseIterable {
        case lock, election, read, write

        /// Returns what gives it up.
        func win(_ client: ZooKeeperClient, at path: String) async throws -> @Sendable () async -> Void {
            switch self {
            case .lock: try await DistributedLock(client, at: path).acquire().release
            case .election: try await MasterElection(client, at: path).campaign().resign
            case .read: try await ReadWriteLock(client, at: path).acquireRead().release
            case .write: try await ReadWriteLock(client, at: path).acquireWrite().release
            }
        }
    }

    @Test(
        "A free lock or election is won in one round trip, or in two if several parents are missing",
        arguments: Contest.allCases)
    func free(_ contest: Contest) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            for (path, expected) in [("/a/b/c", 2), ("/a/b/c", 1), ("/a/b/new", 1)] {
                let log = StepLog()
                let release = try await log.observe { try await contest.win(client, at: live.path + path) }
                #expect(log.roundTrips == expected, "\(path)")
                await release()
            }
        }
    }

    @Test(
        "A release grants the lock to the next waiting session without another request from that session",
        arguments: [Contest.lock, .election, .write])
    func handOver(_ contest: Contest) async throws {
        try await Live.run { live in
            let observer = try await live.connect()
            // After its first write a client knows whose server it has.
            try await observer.ensurePath(live.path)
            let first = try await contest.win(try await live.connect(), at: live.path)
            var waiters: [(log: StepLog, task: Task<@Sendable () async -> Void, any Error>)] = []
            for _ in 0..<4 {
                let (log, client) = (StepLog(), try await live.connect())
                waiters.append(
                    (log, startTask { try await log.observe { try await contest.win(client, at: live.path) } }))
                try await log.settle(at: 2, "answer exists", with: observer)
            }
            // It may have held too briefly to expect anybody.
            await first()
            var release = try await waiters[0].task.value
            for (log, task) in waiters.dropFirst() {
                await release()
                release = try await task.value
                // Apache's 3.8 tells the zxid of the release only in an answer.
                #expect(log.count("send") == (observer.confirmsPings ? 0 : min(1, log.count("send exists"))))
            }
            await release()
            #expect(try await live.names(with: observer) == [])
        }
    }

    @Test("When a master's session ends, the next candidate leads one round trip after the notification")
    func succession() async throws {
        try await Live.run { live in
            let (old, new, log) = (try await live.connect(), try await live.connect(), StepLog())
            try await old.ensurePath(live.path)
            // A candidate's node without a term behind it leaves no receipt, just as after a crash.
            try await old.create(live.path + "/latch-", [], mode: .ephemeralSequential)
            let next = startTask { try await log.observe { try await MasterElection(new, at: live.path).campaign() } }
            try await log.settle(at: 2, "answer exists", with: old)
            await old.close()
            let term = try await next.value
            #expect(log.roundTrips == 1 && log.count("send getData") == 0)
            await term.resign()
        }
    }

    @Test("A waiter whose predecessor gives up watches the holder instead, and gets the lock at its release")
    func givingUp() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect(), try await live.connect()]
            let grant = try await DistributedLock(clients[0], at: live.path).acquire()
            let middle = startTask { try await DistributedLock(clients[1], at: live.path).acquire() }
            try await Live.waitUntil(2, contendAt: live.path, with: clients[0])
            let log = StepLog()
            let last = startTask {
                try await log.observe { try await DistributedLock(clients[2], at: live.path).acquire() }
            }
            try await log.settle(at: 2, "answer exists", with: clients[0])
            middle.cancel()
            try await log.settle(at: 1, "answer exists \(grant.path)", with: clients[0])
            await grant.release()
            #expect(try await last.value.token > grant.token)
        }
    }

    @Test("The first put into a new queue takes two round trips, and the next put takes one")
    func put() async throws {
        try await Live.run { live in
            let queue = DistributedQueue<String>(try await live.connect(), at: live.path + "/new/jobs")
            #expect(try await StepLog.roundTrips { try await queue.put("a") } == 2)
            #expect(try await StepLog.roundTrips { try await queue.put("b") } == 1)
            #expect(try await queue.take(upTo: 2) == ["a", "b"])
        }
    }

    @Test("A waiting take or receive gets its item two round trips after the notification", arguments: [false, true])
    func waiting(receives: Bool) async throws {
        try await Live.run { live in
            let (producer, consumer) = (try await live.connect(), try await live.connect())
            try await producer.ensurePath(live.path + "/jobs")
            let (log, queue) = (StepLog(), DistributedQueue<String>(consumer, at: live.path + "/jobs"))
            let got = startTask {
                try await log.observe { receives ? try await queue.receive().item : try await queue.take() }
            }
            try await log.settle(at: 1, "answer getChildren \(live.path)/jobs-state/claims", with: producer)
            try await DistributedQueue<String>(producer, at: live.path + "/jobs").put("a")
            #expect(try await got.value == "a")
            #expect(log.roundTrips == 2)
        }
    }

    @Test("The last member passes a count barrier in two round trips", arguments: [false, true])
    func countBarrier(breaks: Bool) async throws {
        try await Live.run { live in
            let (first, last) = (try await live.connect(), try await live.connect())
            for round in Int32(0)..<2 {
                let log = StepLog()
                let waiting = startTask {
                    try await log.observe {
                        try await CountBarrier(first, at: live.path, count: 2, breaks: breaks).pass()
                    }
                }
                try await log.settle(at: 1, "answer transaction", with: last)
                try await last.sync()
                let barrier = CountBarrier(last, at: live.path, count: 2, breaks: breaks)
                #expect(try await StepLog.roundTrips { _ = try await barrier.pass() } == 2)
                #expect(try await waiting.value == round)
            }
        }
    }

    @Test("The last member enters a double barrier in two round trips")
    func doubleBarrier() async throws {
        try await Live.run { live in
            let barrier = DoubleBarrier(try await live.connect(), at: live.path, count: 1)
            let log = StepLog()
            let member = try await log.observe { try await barrier.enter() }
            #expect(log.roundTrips == 2)
            try await member.leave()
        }
    }

    @Test("A publication with history takes one round trip to read the ACL and one to write, and detects a rival")
    func history() async throws {
        try await Live.run { live in
            let options = ConfigurationOptions<String>(historyLimit: 3)
            let mine = SharedConfiguration<String>(try await live.connect(), at: live.path, options: options)
            let theirs = SharedConfiguration<String>(try await live.connect(), at: live.path, options: options)
            try await mine.publish("0")
            for value in 1...4 { #expect(try await StepLog.roundTrips { try await mine.publish("\(value)") } == 2) }
            try await theirs.publish("5")
            await #expect(throws: ZooKeeperError.self) { try await mine.publish("stale", expecting: .version(4)) }
            try await mine.publish("6")
            #expect(try await mine.history().map(\.value) == ["6", "5", "4"])
        }
    }
}
