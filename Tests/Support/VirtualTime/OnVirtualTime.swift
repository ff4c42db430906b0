import ConclaveSystem
import Foundation
import TestLanes
package import Testing

/// Runs each test of a suite in a ``VirtualWorld`` of its own, with a ``LiveServer``.
///
/// A test that also has the trait `.live` runs in real time instead, and gets a real server.
package struct OnVirtualTime: SuiteTrait, TestTrait, TestScoping {
    package typealias Body = @concurrent @Sendable () async throws -> Void

    /// A virtual test never waits, so more of them than processors would only hold more memory.
    private static let turnstile = Turnstile(places: ProcessInfo.processInfo.activeProcessorCount)

    package let isRecursive = true
    /// Whether `CONCLAVE_TEST_SERVERS` moves the test to real time.
    fileprivate let allowsSockets: Bool

    package func provideScope(for test: Test, testCase: Test.Case?, performing function: Body) async throws {
        guard testCase != nil else { return try await function() }
        let settings = TestSettings.current
        let isReal = allowsSockets && settings.usesSockets || test.traits.contains { $0 is FewAtOnce }
        if !isReal {
            await Self.turnstile.enter()
            for seed in settings.seeds {
                guard await passes(test, testCase, seed: seed, function) else { break }
            }
            await Self.turnstile.leave()
        }
        guard isReal || test.traits.contains(where: { $0 is AlsoOnSockets }) else { return }
        try await FewAtOnce.live.provideScope(for: test, testCase: testCase) {
            try await LiveServer.provide { try await function() }
        }
    }

    /// Runs the test with one seed, and adds the command that replays the run to each issue.
    private func passes(_ test: Test, _ testCase: Test.Case?, seed: UInt64, _ function: Body) async -> Bool {
        let name = test.id.nameComponents.joined(separator: "/").prefix { $0 != "(" }
        let command = TestSettings.current.isPartialBuild ? ".ci/test \(test.id.moduleName)" : "swift test"
        let replay =
            effort("", full: "CONCLAVE_TEST_EFFORT=full ")
            + "CONCLAVE_TEST_SEED=\(seed) \(command) --filter '\(test.id.moduleName).\(name)\\('"
        let failure = OneShot<Void>()
        let annotation = IssueHandlingTrait.compactMapIssues { issue in
            var issue = issue
            issue.comments.append("Replay this run with: \(replay)")
            failure.fire(())
            return issue
        }
        let fail: @Sendable (String) -> Void = { Issue.record("\($0)", sourceLocation: test.sourceLocation) }
        // The scope throws only what its body throws, and this body records its error instead.
        try? await annotation.provideScope(for: test, testCase: testCase) {
            let outcome = await withWatchdog(for: "\(name) (\(replay))", limit: .seconds(600)) {
                await VirtualWorld.run(seed: seed, fail: fail) { try await LiveServer.provide { try await function() } }
            }
            // A failed `#require` has already recorded its issue.
            if let error = outcome.error, !(error is ExpectationFailedError) {
                Issue.record(error, sourceLocation: test.sourceLocation)
            }
            guard TestSettings.current.printsTraces else { return }
            let line = "trace \(test.id.moduleName).\(name) seed=\(seed) \(outcome.trace)\n"
            FileHandle.standardOutput.write(Data(line.utf8))
        }
        return failure.value == nil
    }
}

/// Marks the virtual tests that are repeated on real sockets. The gate also runs these tests against Apache's server.
package struct AlsoOnSockets: TestTrait {}

extension Trait where Self == OnVirtualTime {
    /// Runs the tests on virtual time, on one thread, in an order that a seed chooses.
    package static var virtual: OnVirtualTime { OnVirtualTime(allowsSockets: true) }

    /// Works like ``virtual``, for tests that could not run in real time, for example because they wait for minutes.
    package static var virtualOnly: OnVirtualTime { OnVirtualTime(allowsSockets: false) }
}

extension Trait where Self == AlsoOnSockets {
    /// Repeats a virtual test on real sockets. The test must not depend on timing.
    package static var alsoOnSockets: AlsoOnSockets { AlsoOnSockets() }
}
