import ConclaveClient
import ConclaveCore
import Foundation
import TestLanes
import Testing
import VirtualTime

@Suite("The virtual time on which tests run", .aside)
struct VirtualTimeTests {
    private let failures = Heard<String>()

    /// Runs a body with a client in a new world, and returns the trace.
    @discardableResult
    private func run(seed: UInt64 = 1, _ body: @Sendable (ZooKeeperClient) async throws -> Void) async -> String {
        await VirtualWorld.run(seed: seed, fail: { failures.put($0) }) {
            try await TestServer.run { try await withZooKeeperClient(connectedTo: $0.connectString, body) }
        }.trace
    }

    @Test("The seed alone chooses the order of racing tasks and the trace")
    func seeds() async {
        let orders = Heard<[String]>()
        var traces: [String] = []
        for seed: UInt64 in [1, 1, 2] {
            let trace = await run(seed: seed) { client in
                let tasks = (0..<8).map { number in
                    startTask { try await client.create("/\(number)-", mode: .persistentSequential) }
                }
                for task in tasks { _ = try await task.value }
                orders.put(try await client.children(of: "/").names)
            }
            traces.append(trace)
        }
        #expect(traces[0] == traces[1] && traces[1] != traces[2] && failures.values == [])
        #expect(orders.values.map { $0 == orders.values[0] } == [true, true, false])
    }

    @Test("A stuck test is ended, and its report names its task, its wait and its watch")
    func stuck() async throws {
        await run { client in
            let watcher = startTask { try await client.watchExists("/never").change.fired() }
            await Heard<Int>().until { !$0.isEmpty }
            _ = await watcher.result
        }
        let report = try #require(failures.values.first)
        for part in ["task that was started at VirtualTimeTests", "values at VirtualTimeTests", "watch on /never"] {
            #expect(report.contains(part))
        }
    }

    @Test("A test that continues on another thread fails")
    func escape() async {
        await run { _ in
            await withTaskExecutorPreference(globalConcurrentExecutor) { await Task.yield() }
            await Task.yield()
        }
        #expect(failures.values.contains { $0.contains("left its virtual thread") })
    }

    @Test(
        "A failed expectation and a thrown error both come with the command that replays the run",
        .enabled(if: ProcessInfo.processInfo.environment["CONCLAVE_TEST_SERVERS"] == nil))
    func replay() async throws {
        let test = try #require(Test.current)
        let issues = try await recordedIssues {
            try await OnVirtualTime.virtual.provideScope(for: test, testCase: .current) {
                Issue.record("a planted failure")
                throw ZooKeeperError(.noNode)
            }
        }
        let command = #" --filter 'ConclaveClientTests.VirtualTimeTests/replay\('"#
        #expect(issues.count == 2 && issues.allSatisfy { $0.contains("CONCLAVE_TEST_SEED=") && $0.hasSuffix(command) })
    }
}
