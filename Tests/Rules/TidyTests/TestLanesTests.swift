import Foundation
import TestLanes
import Testing

@Suite("Lanes of tests")
struct TestLanesTests {
    @Test("A test that goes on for too long is said to, and cancelled")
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

    @Test("A test that ignores cancellation ends the process, and is named", .live)
    func watchdog() async {
        let result = await #expect(processExitsWith: .exitCode(1), observing: [\.standardErrorContent]) {
            await withWatchdog(for: "a stuck test", limit: .milliseconds(1)) { Thread.blockForAMinute() }
        }
        let errors = String(decoding: result?.standardErrorContent ?? [], as: UTF8.self)
        #expect(errors.contains("a stuck test"))
    }

    @Test("A condition that stays false fails the test at the limit", .live)
    func pollLimit() async {
        await withKnownIssue { try await until(pollLimit: 2) { false } }
    }

    @Test("Cancellation ends every kind of wait", .live)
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
