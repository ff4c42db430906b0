import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// The table of calls interrupts every kind of closure. These tests check what is special about single recipes.
@Suite("Closures that return after their cancellation", .virtual)
struct CancelledWorkTests {
    /// Reads a stream that never ends by itself. Like any such loop, it returns when it is cancelled.
    private static func readRows(telling begun: OneShot<Void>) async {
        let (rows, feed) = AsyncStream<Int>.makeStream()
        feed.yield(1)
        for await _ in rows { begun.fire(()) }
        feed.finish()
    }

    @Test(
        "A queue gives an item back if its closure is cancelled and returns, but counts that and warns", .alsoOnSockets)
    func itemComesBack() async throws {
        try await Live.run { live in
            let recorder = ClientRecorder()
            let client = try await live.connect(options: recorder.options)
            let jobs = DistributedQueue<String>(client, at: live.path + "/jobs", deliveries: 2)
            try await jobs.put("export")
            for count in 1...2 {
                #expect(try await jobs.list().map(\.deliveries) == [count - 1])
                let begun = OneShot<Void>()
                let consumer = startTask { try await jobs.consume { _ in await Self.readRows(telling: begun) } }
                try await begun.wait()
                consumer.cancel()
                _ = await consumer.result
            }
            #expect(try await jobs.deadLetters.take() == Array("export".utf8))
            // One warning for each delivery, and one for the dead letter.
            #expect(recorder.recipes.values.count { $0.level == .warning } == 3)
        }
    }

    @Test("A job that cancels its own task has failed, whether it returns or throws", arguments: [true, false])
    func cancelsItself(returns: Bool) async throws {
        try await Live.run { live in
            let (jobs, runs) = (DistributedQueue<String>(try await live.connect(), at: live.path + "/jobs"), Shared(0))
            try await jobs.put("odd")
            let consumer = startTask {
                try await jobs.consume(pauses: .init(first: .milliseconds(10), longest: .milliseconds(50))) { _ in
                    runs.change { $0 += 1 }
                    withUnsafeCurrentTask { $0?.cancel() }
                    if !returns { throw CancellationError() }
                }
            }
            defer { consumer.cancel() }
            #expect(try await jobs.deadLetters.take() == Array("odd".utf8))
            #expect(runs.value == 10)
        }
    }

    @Test(
        "A stopped consumer reports no failure, and removes its item only if the closure finishes the delivery",
        arguments: [true, false], [true, false])
    func explicitFinish(byClosing: Bool, finishes: Bool) async throws {
        try await Live.run { live in
            let (client, begun, failures) = (try await live.connect(), OneShot<Void>(), Shared(0))
            let jobs = DistributedQueue<String>(client, at: live.path + "/jobs")
            try await jobs.put("export")
            let consumer = startTask {
                try await jobs.consume(onFailure: { _, _ in failures.change { $0 += 1 } }) { delivery in
                    await Self.readRows(telling: begun)
                    if finishes { try await delivery.finish() }
                }
            }
            try await begun.wait()
            if byClosing { await client.close() } else { consumer.cancel() }
            _ = await consumer.result
            await client.close()
            let left = try await DistributedQueue<String>(live.connect(), at: live.path + "/jobs").count()
            #expect(left == (finishes ? 0 : 1))
            #expect(failures.value == 0)
        }
    }

    @Test(
        "A cancelled run that returns counts as interrupted, unless its result is explicit", arguments: [true, false])
    func scheduledRun(isExplicit: Bool) async throws {
        try await Live.run { live in
            var schedule = Schedule(try await live.connect(), at: live.path, try Timetable(every: .milliseconds(200)))
            schedule.trustsCancelledJob = isExplicit
            let begun = OneShot<Void>()
            let scheduler = startTask { [schedule] in
                try await schedule.run { _ in await Self.readRows(telling: begun) }
            }
            try await begun.wait()
            scheduler.cancel()
            try await scheduler.value
            let outcomes = try await schedule.status()?.runs.map(\.outcome).filter { $0 != .skipped }
            #expect(outcomes == [isExplicit ? .succeeded : .interrupted])
        }
    }

    @Test("A cancelled worker that ends itself is shown as finished")
    func explicitEnd() async throws {
        try await Live.run { live in
            let (board, begun) = (ProgressBoard(try await live.connect(), at: live.path), OneShot<Void>())
            let work = startTask {
                try await board.withWorker("import") { worker in
                    await Self.readRows(telling: begun)
                    await worker.end()
                }
            }
            try await begun.wait()
            work.cancel()
            try await work.value
            try await until { try await board.summary().count(.finished) == 1 }
        }
    }

    @Test("A job that ignores its time limit is reported with the path of its schedule")
    func ignoredTimeLimit() async throws {
        try await Live.run { live in
            let (recorder, end) = (ClientRecorder(), OneShot<Void>())
            let client = try await live.connect(
                options: .init(sessionTimeout: Live.shortSessionTimeout, instruments: recorder))
            let schedule = Schedule(client, at: live.path, try Timetable(every: .seconds(1)), timeLimit: .seconds(1))
            let scheduler = startTask { try await schedule.run { _ in await end.outcome() } }
            await recorder.recipes.until { $0.contains { $0.kind == .overran } }
            #expect(recorder.recipes.values.filter { $0.kind == .overran }.map(\.path) == [live.path])
            end.fire(())
            scheduler.cancel()
            try await scheduler.value
        }
    }

    @Test("A singleton throws the error of its service unchanged, with a known outcome")
    func ownError() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let error = try await #require(throws: ZooKeeperError.self) {
                try await Singleton(client, at: live.path, restarts: RestartPolicy(attempts: 1)).run { _ in
                    try await client.delete(live.path + "-missing")
                }
            }
            #expect(error.code == .noNode && !error.isOutcomeUnknown)
        }
    }

    @Test("A call that fails before its closure has begun has a known outcome")
    func neverBegun() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            await client.close()
            let calls: [@Sendable () async throws -> Void] = [
                { try await DistributedLock(client, at: live.path).withLock { _ in } },
                { try await Singleton(client, at: live.path).run { _ in } },
                { try await DistributedQueue<String>(client, at: live.path).consume { _ in } },
            ]
            for call in calls {
                let error = try await #require(throws: ZooKeeperError.self) { try await call() }
                #expect(error.code == .closed && !error.isOutcomeUnknown)
            }
        }
    }
}
