import BenchmarkKit
import Foundation
import Synchronization
import TestLanes
import Testing
import VirtualTime

/// Counts what the main recipes cost in everyday situations, and compares that with `Benchmarks/recipe-costs.txt`.
@Suite("The table of the recipes' costs", .aside)
struct CostTableTests {
    private static let file = URL(filePath: #filePath).appending(path: "../../../../../Benchmarks/recipe-costs.txt")
        .standardized
    private static let columns = [
        CountLimits.Column("requests", places: 2), .init("bytes", places: 0), .init("notifications", places: 2),
    ]
    /// An even seed holds back no jobs, so that no count depends on a stall.
    private static let seed: UInt64 = 2
    private static let heading = """
        # Limits for the traffic of the recipes: case, requests, bytes from the server, notifications. They lie
        # \(CountLimits.slackPercent)% above what was counted. Benchmarks/README.md explains the cases and their units.
        """

    private static func count(_ one: CostCase, size: Int, hasExtensions: Bool) async throws -> CountLimits.Row {
        let name = "\(one.name)/\(size)/\(hasExtensions ? "extended" : "plain")"
        let counts = Mutex<CostCase.Counts>([])
        let outcome = await VirtualWorld.run(
            seed: seed, limits: .init(steps: 20_000_000), fail: { Issue.record("\(name): \($0.prefix(1_000))") },
            {
                let found = try await TestServer.run { server in
                    try await one.run(CostBench(size: size, server: server, hasExtensions: hasExtensions))
                }
                counts.withLock { $0 = found }
            })
        if let error = outcome.error { throw error }
        return CountLimits.Row(name: name, values: counts.withLock { $0 })
    }

    @Test("A healthy job costs at most half more beside 3,000 or 30,000 paused jobs", arguments: CostedQueue.allCases)
    func pausedJobs(_ queue: CostedQueue) async throws {
        let alone = try await Self.count(queue.paused, size: 0, hasExtensions: true).values.compactMap(\.self)
        for size in [3_000, 30_000] {
            let beside = try await Self.count(queue.paused, size: size, hasExtensions: true).values.compactMap(\.self)
            #expect(zip(beside, alone).allSatisfy { $0 <= 1.5 * $1 }, "\(beside) beside \(size), and \(alone) alone")
        }
    }

    @Test("No recipe needs more requests, bytes or notifications than its limit in any situation")
    func costs() async throws {
        var counts: [CountLimits.Row] = []
        let cases = WaitingRecipe.all.flatMap(\.cases) + CostCase.others + CostCase.fleets
        for one in cases + CostedQueue.allCases.flatMap(\.cases) {
            for size in [one.size, 10 * one.size] {
                async let plain = Self.count(one, size: size, hasExtensions: false)
                counts += [try await Self.count(one, size: size, hasExtensions: true), try await plain]
            }
        }
        if ProcessInfo.processInfo.environment["CONCLAVE_UPDATE_COSTS"] == "1" {
            let lines = [Self.heading] + CountLimits(Self.columns, above: counts).lines
            try (lines.joined(separator: "\n") + "\n").write(to: Self.file, atomically: true, encoding: .utf8)
        }
        let lines = try String(contentsOf: Self.file, encoding: .utf8).split(separator: "\n")
        let judgement = try CountLimits(Self.columns, lines: lines).judge(counts)
        for note in judgement.notes { print("note: \(note)") }
        for failure in judgement.failures { Issue.record("\(failure)") }
    }
}
