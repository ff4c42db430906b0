import Foundation
import TestLanes
import Testing

@Suite("Time limits and waits of the test support")
struct TestLanesTests {
    @Test("A test that exceeds its time limit records an issue and is cancelled")
    func tooLong() async throws {
        let test = try #require(Test.current)
        let testCase = try #require(Test.Case.current)
        try await withKnownIssue {
            try await FewAtOnce(limit: .milliseconds(1)).provideScope(for: test, testCase: testCase) {
                try? await ContinuousClock().sleep(for: .seconds(3_600))
            }
        } matching: { issue in
            issue.comments.contains { $0.rawValue.contains("has not ended") }
        }
    }

    @Test("The watchdog exits the process and names the test if a test ignores cancellation", .live)
    func watchdog() async {
        let result = await #expect(processExitsWith: .exitCode(1), observing: [\.standardErrorContent]) {
            await withWatchdog(for: "a stuck test", limit: .milliseconds(1)) { Thread.blockForAMinute() }
        }
        let errors = String(decoding: result?.standardErrorContent ?? [], as: UTF8.self)
        #expect(errors.contains("a stuck test"))
    }

    @Test("Waiting with until fails the test if the condition is still false at the poll limit", .live)
    func pollLimit() async {
        await withKnownIssue { try await until(pollLimit: 2) { false } }
    }

    @Test("Cancellation ends a wait in until, Mailbox.next and awaitCallback", .live)
    func cancellation() async {
        let waits: [Task<Void, any Error>] = [
            Task { try await until { false } }, Task { try await Mailbox<Void>().next() },
            Task { try await awaitCallback { _ in } },
        ]
        for wait in waits {
            wait.cancel()
            await #expect(throws: CancellationError.self) { try await wait.value }
        }
    }

    @Test("A test whose program is missing fails with the program's path, and does not run")
    func missingProgram() async throws {
        let (test, program) = (try #require(Test.current), BuiltProgram(named: "no-such-program"))
        try await withKnownIssue {
            try await program.provideScope(for: test, testCase: nil) { Issue.record("the test has run") }
        } matching: { issue in
            issue.comments.contains { $0.rawValue.contains(program.path) }
        }
    }
}

extension Thread {
    fileprivate static func blockForAMinute() { sleep(forTimeInterval: 60) }
}
