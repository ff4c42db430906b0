import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Calls of many tasks share transactions", .virtual)
struct SharedTransactionTests {
    /// Makes 64 calls at once. No write leaves before all of them have begun.
    ///
    /// - Returns: their results, and how many writes there were.
    private func together<R: Sendable>(
        _ client: ZooKeeperClient, _ call: @escaping @Sendable (Int) async throws -> R
    ) async -> (results: [Result<R, any Error>], writes: Int) {
        let (begun, writes) = (Shared(0), Shared(0))
        let tasks = ClientStep.$observer.withValue({ step in
            guard step.hasPrefix("send transaction") || step.hasPrefix("send setData") else { return }
            writes.change { $0 += 1 }
            await ClientStep.$observer.withValue(nil) {
                repeat { try? await client.sync() } while begun.value < 64 && !Task.isCancelled
            }
        }) {
            (0..<64).map { number in
                startTask {
                    begun.change { $0 += 1 }
                    return try await call(number)
                }
            }
        }
        var results: [Result<R, any Error>] = []
        for task in tasks { results.append(await task.result) }
        return (results, writes.value)
    }

    @Test("64 concurrent puts share at most 16 transactions, even through separate queue objects")
    func puts() async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path + "/jobs")
            let queue = DistributedQueue<String>(client, at: path)
            try await queue.put("first")
            let (results, writes) = await together(client) {
                try await DistributedQueue<String>(client, at: path).put("\($0)")
            }
            for result in results { try result.get() }
            #expect(writes <= 16)
            let items = try await queue.list(limit: 100).map { String(decoding: $0.bytes, as: UTF8.self) }
            #expect(items.sorted() == (["first"] + (0..<64).map(String.init)).sorted())
        }
    }

    @Test("A refused put does not fail the concurrent puts that share its transaction")
    func refusedPut() async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path + "/jobs")
            let queue = DistributedQueue<String>(client, at: path)
            try await queue.put("first")
            // The servers take a megabyte at the most.
            let huge = String(repeating: "x", count: 1_100_000)
            let bad = DistributedQueue<String>(
                client, at: path, acl: [ACL(.all, for: Identity(scheme: "none", id: "x"))])
            let (results, _) = await together(client) {
                try await ($0 % 16 == 7 ? bad : queue).put($0 % 16 == 15 ? huge : "\($0)")
            }
            for (number, result) in results.enumerated() { #expect(((try? result.get()) == nil) == (number % 8 == 7)) }
            #expect(try await queue.count() == 57)
        }
    }

    @Test("64 concurrent id draws share at most 16 transactions and get consecutive ids", arguments: [false, true])
    func ids(areKept: Bool) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let ids = SequentialIDs(client, at: live.path, form: .sequentialNodes(kept: areKept))
            let first = try await ids.next()
            let (results, writes) = await together(client) { _ in try await ids.next() }
            #expect(try results.map { try $0.get() }.sorted() == Array(first + 1...first + 64))
            #expect(writes <= 16)
            await ids.waitUntilClean()
            #expect(try await live.names(with: client).count == (areKept ? 65 : 0))
        }
    }

    @Test("64 concurrent counter additions share at most 16 writes, get distinct results, and an overflow fails alone")
    func counter() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let counter = SharedCounter(client, at: live.path)
            try await counter.add(1)
            let (results, writes) = await together(client) { try await counter.add($0 == 40 ? .max : 1) }
            #expect(results.compactMap { try? $0.get().after }.sorted() == Array(2...64))
            #expect(writes <= 16)
            #expect(try await counter.get() == 64)
        }
    }

    @Test("A counter addition that times out while it waits for its batch is not applied, and the others are")
    func cancelled() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let counter = SharedCounter(client, at: live.path)
            try await counter.add(1)
            try await ClientStep.$observer.withValue({ step in
                guard step.hasPrefix("send setData") else { return }
                await #expect(throws: ZooKeeperError.self) { try await counter.add(100, timeout: .milliseconds(1)) }
            }) { _ = try await counter.add(1) }
            #expect(try await counter.add(1).after == 3)
        }
    }
}
