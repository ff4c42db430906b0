import ConclaveClient
import ConclaveCore
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("The warning about many timeouts at one path", .virtualOnly)
struct TimeoutWarningTests {
    private static let many = RecipeLimits.timeouts.value

    /// Makes `count` calls at once, which must all time out, and returns the client's warnings so far.
    private func warnings(
        of recorder: ClientRecorder, after count: Int, _ call: @escaping @Sendable () async throws -> Void
    ) async -> [RecipeEvent] {
        await withDiscardingTaskGroup { group in
            for _ in 0..<count {
                group.addTask {
                    let error = await #expect(throws: ZooKeeperError.self) { try await call() }
                    #expect(error?.code == .deadlineExceeded)
                }
            }
        }
        return recorder.recipes.values.filter { $0.level == .warning }
    }

    @Test(
        "A client warns once a minute about many timeouts within a second, and names the path and the option",
        arguments: WaitingRecipe.allCases)
    func lock(_ recipe: WaitingRecipe) async throws {
        try await Live.run { live in
            let recorder = ClientRecorder()
            let client = try await live.connect(options: recorder.options)
            let grants = try await recipe.hold(at: live.path, with: client)
            let call: @Sendable () async throws -> Void = {
                _ = try await recipe.acquire(at: live.path, with: client, timeout: .seconds(2))
            }
            for _ in 1...2 { #expect(await warnings(of: recorder, after: Self.many - 1, call) == []) }
            let first = await warnings(of: recorder, after: Self.many, call)
            #expect(first.count == 1 && first.first?.path.hasPrefix(live.path) == true)
            #expect(first.first?.reason?.contains("maximumWaitersPerPath") == true)
            #expect(await warnings(of: recorder, after: Self.many, call).count == 1)
            try await client.runtime.sleep(for: .seconds(60))
            #expect(await warnings(of: recorder, after: Self.many, call).count == 2)
            withExtendedLifetime(grants) {}
        }
    }

    @Test("A client warns about the producers at a full queue, but not about the consumers of an empty one")
    func queue() async throws {
        try await Live.run { live in
            let recorder = ClientRecorder()
            let client = try await live.connect(options: recorder.options)
            let queue = DistributedQueue<String>(client, at: live.path + "/jobs", limit: 1)
            let early = await warnings(of: recorder, after: Self.many) {
                _ = try await queue.take(timeout: .seconds(2))
            }
            #expect(early == [])
            try await queue.put("first")
            let found = await warnings(of: recorder, after: Self.many) {
                try await queue.put("job", timeout: .seconds(2))
            }
            #expect(found.map(\.path) == [live.path + "/jobs"])
            #expect(found.first?.reason?.contains("maximumWaitersPerPath") == false)
        }
    }

    @Test("Timeouts during an outage are not blamed on a holder or on the number of calls")
    func outage() async throws {
        try await Live.run { live in
            let (recorder, relay) = (ClientRecorder(), try Relay())
            defer { relay.stop() }
            let client = try await live.connect(to: relay.connectString, options: recorder.options)
            relay.holdAnswers()
            let found = await warnings(of: recorder, after: Self.many) {
                _ = try await DistributedLock(client, at: live.path).acquire(timeout: .seconds(2))
            }
            #expect(found == [])
        }
    }
}
