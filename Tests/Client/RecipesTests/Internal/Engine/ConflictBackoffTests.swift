import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Retrying lost conditional writes", .virtualOnly)
struct ConflictBackoffTests {
    /// A call that retries after a conflict.
    enum Write: CaseIterable {
        case counter, block, value, fields, workerNumber

        /// Returns what has to be kept alive.
        func perform(_ client: ZooKeeperClient, at path: String) async throws -> any Sendable {
            switch self {
            case .counter: try await SharedCounter(client, at: path).add(1)
            case .block: try await SequentialIDs(client, at: path, form: .blocks(of: 10)).next()
            case .value: try await SharedValue<Int32>(client, at: path).update { ($0 ?? 0) + 1 }
            case .fields: try await SharedConfiguration(client, at: path).publish(["rate": 1])
            case .workerNumber: try await WorkerSlots(client, at: path, count: 1_000).acquire()
            }
        }
    }

    /// The longest pauses in milliseconds, after rounds of one millisecond with these numbers of writes.
    private func pauses(after rounds: [Int], isHot: Bool = false) -> [Double] {
        var race = ConflictBackoff.Race(isHot: isHot)
        return rounds.map { race.lost(among: $0, in: .milliseconds(1)) / .milliseconds(1) }
    }

    @Test("A client never pauses in a small race, however often it loses")
    func smallRace() {
        #expect(pauses(after: Array(repeating: 12, count: 100)).allSatisfy { $0 == 0 })
    }

    @Test("In a large race two conflicts are retried at once, and then the pauses grow as far as the rivals need")
    func largeRace() {
        #expect(pauses(after: [112, 3, 3, 3, 3, 3, 3, 122]) == [0, 0, 4, 16, 64, 100, 100, 110])
        #expect(pauses(after: [1, 1, 1, 14, 1]) == [0, 0, 0, 2, 2])
        #expect(pauses(after: Array(repeating: Int(Int32.max), count: 100)).last == Double(Int32.max - 12))
    }

    @Test(
        "Writers in a tight loop pause for up to 50 ms in a small race, and longer than others in a large one"
    )
    func hotRace() {
        #expect(pauses(after: Array(repeating: 2, count: 10), isHot: true) == [0, 0.5, 1, 2, 4, 8, 16, 32, 50, 50])
        #expect(pauses(after: [112, 3, 3, 3, 3, 3, 3], isHot: true) == [0, 0.5, 4, 16, 64, 256, 416])
    }

    @Test(
        "A hundred clients that write together need at most twenty requests each",
        arguments: Write.allCases)
    func crowd(_ write: Write) async throws {
        try await Live.run { live in
            let (relay, requests) = (try Relay(), Shared(0))
            defer { relay.stop() }
            var clients: [ZooKeeperClient] = []
            for _ in 0..<100 { clients.append(try await live.connect(to: relay.connectString)) }
            relay.screenRequests {
                requests.change { $0 += 1 }
                return true
            }
            var kept: [any Sendable] = []
            for task in clients.map({ client in startTask { try await write.perform(client, at: live.path) } }) {
                kept.append(try await task.value)
            }
            withExtendedLifetime(kept) { #expect(requests.value <= 20 * clients.count) }
            for client in clients { await client.close() }
        }
    }

    @Test("Workers that race for free numbers do not wait behind a worker whose numbers are all taken")
    func waiterAhead() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let narrow = WorkerSlots(client, at: live.path, count: 1)
            var held = [try await narrow.acquire()]
            let waiter = startTask { try await narrow.acquire() }
            defer { waiter.cancel() }
            try await Live.waitUntil(1, contendAt: live.path + "/queue", with: client)
            let wide = WorkerSlots(client, at: live.path, count: 64)
            for task in (0..<20).map({ _ in startTask { try await wide.acquire(timeout: .seconds(10)) } }) {
                held.append(try await task.value)
            }
            #expect(held.map(\.number).sorted() == Array(0...20))
        }
    }

    @Test("No addition times out beside two clients that add without a break")
    func noStarvation() async throws {
        try await Live.run { live in
            let counter = SharedCounter(try await live.connect(), at: live.path)
            var rivals: [Task<Void, any Error>] = []
            for _ in 0..<2 {
                let rival = SharedCounter(try await live.connect(), at: live.path)
                rivals.append(startTask { while true { try await rival.add(1) } })
            }
            defer { for rival in rivals { rival.cancel() } }
            for _ in 0..<10 { try await counter.add(1, timeout: .seconds(1)) }
        }
    }

    @Test("Concurrent updates through one handle lose no race against each other")
    func oneHandle() async throws {
        try await Live.run { live in
            let (value, runs) = (SharedValue<Int32>(try await live.connect(), at: live.path), Shared(0))
            let tasks = (0..<20).map { _ in
                startTask {
                    try await value.update { old in
                        runs.change { $0 += 1 }
                        return (old ?? 0) + 1
                    }
                }
            }
            for task in tasks { _ = try await task.value }
            #expect(try await value.get()?.value == 20 && runs.value == 20)
        }
    }
}
