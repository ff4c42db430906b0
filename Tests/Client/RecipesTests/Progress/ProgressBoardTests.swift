import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Progress boards", .virtual)
struct ProgressBoardTests {
    static func follow(
        _ summaries: inout some AsyncIteratorProtocol<ProgressBoard.Summary, ZooKeeperError>,
        until isRight: (ProgressBoard.Summary) -> Bool
    ) async throws -> ProgressBoard.Summary {
        while true {
            let summary = try #require(try await summaries.next(isolation: #isolation))
            if isRight(summary) { return summary }
        }
    }

    @Test("A progress board's subscriber sees workers start, report, finish, fail and get lost", .alsoOnSockets)
    func life() async throws {
        try await Live.run { live in
            let board = ProgressBoard(try await live.connect(), at: live.path, interval: .milliseconds(1))
            let console = ProgressBoard(try await live.connect(), at: live.path)
            var summaries = console.summaries.makeAsyncIterator()
            #expect(try #require(try await summaries.next()).workers.isEmpty)
            let worker = try await board.start("a", total: 10, text: "warming up")
            let first = try await Self.follow(&summaries) { $0.count(.running) == 1 }
            #expect(first.workers[0].report == ProgressBoard.Report(total: 10, text: "warming up"))
            worker.report(done: 5, text: "half")
            worker.advance()
            _ = try await Self.follow(&summaries) { $0.done == 6 }
            await worker.end(text: "ready")
            let finished = try await Self.follow(&summaries) { $0.count(.finished) == 1 }
            #expect(finished.workers[0].report.text == "ready")
            struct Problem: Error {}
            await #expect(throws: Problem.self) {
                try await board.withWorker("b") { _ in throw Problem() }
            }
            _ = try await Self.follow(&summaries) { $0.count(.failed) == 1 }
            let client = try await live.connect()
            let doomed = try await ProgressBoard(client, at: live.path).start("c", total: 3)
            _ = try await Self.follow(&summaries) { $0.count(.running) == 1 }
            try await Live.expire(client)
            let lost = try await Self.follow(&summaries) { $0.count(.lost) == 1 }
            #expect(lost.workers.map(\.name) == ["a", "b", "c"])
            // A report after the loss does nothing and breaks nothing.
            doomed.report(done: 2)
            await doomed.end()
            #expect(try await console.summary().workers.map(\.state) == [.finished, .failed])
            #expect(try await console.clear() == 2)
            #expect(try await console.summary().workers.isEmpty)
        }
    }

    @Test("A worker writes its progress at most once per interval, and always writes its final report")
    func rateLimited() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let board = ProgressBoard(client, at: live.path, interval: .seconds(3_600))
            let worker = try await board.start("a", total: 1_000)
            for _ in 0..<999 { worker.advance() }
            try await until { try await client.exists(live.path + "/a")?.version == 1 }
            for _ in 0..<999 { worker.advance() }
            try await client.sync()
            #expect(try await client.exists(live.path + "/a")?.version == 1)
            await worker.end()
            let record = try await client.data(at: live.path + "/a")
            #expect(try ProgressBoard.Report(configurationBytes: record.bytes).done == 1_998)
            #expect(record.stat.ephemeralOwner == .none && record.stat.version == 0)
        }
    }

    @Test("A new worker replaces a finished record of the same name, and only the newest records are kept")
    func records() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let board = ProgressBoard(client, at: live.path, keepingFinished: 2)
            for name in ["a", "b", "a", "c", "d"] {
                try await board.withWorker(name) { worker in
                    let owner = try await client.exists(live.path + "/" + name)?.ephemeralOwner
                    #expect(owner == client.sessionID)
                    worker.report(done: 1)
                }
            }
            #expect(try await board.summary().workers.map(\.name) == ["c", "d"])
        }
    }

    @Test(
        "A worker's earlier run counts in the sums whether or not its record has been pruned", arguments: [1, 100],
        [ProgressBoard.Report.State.finished, .failed])
    func rerun(keeping limit: Int, _ state: ProgressBoard.Report.State) async throws {
        try await Live.run { live in
            let board = ProgressBoard(try await live.connect(), at: live.path, keepingFinished: limit)
            for name in ["a", "b", "a"] {
                let worker = try await board.start(name, total: 10, timeout: .zero)
                worker.advance(by: 7)
                await worker.end(state)
                await board.group.waitUntilClean()
            }
            let summary = try await board.summary()
            #expect(summary.done == 21 && summary.total == 30)
        }
    }

    @Test("Each run is counted once when many workers run again at the same time, and lose replies meanwhile")
    func concurrentReruns() async throws {
        try await Live.run { live in
            let board = ProgressBoard(try await live.connect(), at: live.path)
            for number in 1...12 { try await board.withWorker("w\(number)") { $0.advance() } }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 1...12 {
                    group.addTask {
                        let (client, relay) = try await LostConnectionTests.relayed(live)
                        defer { relay.stop() }
                        let own = ProgressBoard(client, at: live.path)
                        try await StepTrigger(at: number) { relay.loseNextAnswer() }.observe {
                            try await own.withWorker("w\(number)") { $0.advance() }
                        }
                        await own.group.waitUntilClean()
                    }
                }
                try await group.waitForAll()
            }
            #expect(try await board.summary().done == 24)
        }
    }

    @Test("A worker is recorded as finished when its connection fails at any step")
    func lostConnection() async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            let console = ProgressBoard(try await live.connect(), at: live.path)
            for step in 1... {
                let board = ProgressBoard(client, at: live.path, interval: .seconds(3_600))
                let trigger = StepTrigger(at: step) { relay.loseNextAnswer() }
                try await trigger.observe {
                    let worker = try await board.start("w\(step)")
                    if step % 2 == 0 { relay.drop() }
                    await worker.end()
                }
                await board.group.waitUntilClean()
                let worker = try await console.summary().workers.first { $0.name == "w\(step)" }
                #expect(worker?.state == .finished, "step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test("A progress board's sums include pruned workers, even when many finish at once")
    func sums() async throws {
        try await Live.run { live in
            let board = ProgressBoard(try await live.connect(), at: live.path, keepingFinished: 2)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<12 {
                    group.addTask { try await board.withWorker("w\(number)", total: 10) { $0.advance(by: 9) } }
                }
                try await group.waitForAll()
            }
            let followed = try #require(try await board.summaries.first { _ in true })
            for summary in [try await board.summary(), followed] {
                #expect(summary.done == 108 && summary.total == 120)
                #expect(summary.workers.count == 2 && summary.invalid == 0)
            }
            #expect(try await board.clear(keeping: 1) == 1)
            #expect(try await board.summary().done == 9)
        }
    }

    @Test("Workers that end together prune a progress board in a few transactions, and keep exactly the limit")
    func pruningTogether() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let board = ProgressBoard(client, at: live.path, interval: .seconds(3_600), keepingFinished: 3)
            var workers: [ProgressBoard.Worker] = []
            for number in 0..<100 { workers.append(try await board.start("w\(number)", total: 1)) }
            await withDiscardingTaskGroup { group in
                for worker in workers { group.addTask { await worker.end() } }
            }
            await board.group.waitUntilClean()
            let summary = try await board.summary()
            #expect(summary.workers.count == 3 && summary.total == 100)
            // Each transaction that prunes raises the tally's version, and 97 records were removed.
            let tally = try #require(try await client.exists(live.path + "/.removed-workers"))
            #expect(tally.version < 50)
        }
    }

    @Test("A progress board neither deletes nor replaces a configuration below its path")
    func valueBelowBoard() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let value = SharedConfiguration<String>(client, at: live.path + "/rate")
            try await value.publish("100")
            let board = ProgressBoard(client, at: live.path, keepingFinished: 1)
            for name in ["a", "b"] { try await board.withWorker(name) { _ in } }
            await #expect(throws: ZooKeeperError(.nodeExists, path: live.path + "/rate")) {
                try await board.start("rate")
            }
            #expect(try await board.clear() == 1)
            #expect(try await value.current()?.value == "100")
        }
    }
}
