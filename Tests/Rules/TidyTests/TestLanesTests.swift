import Foundation
import TestLanes
import Testing

@Suite("Time limits and waits of the test support")
struct TestLanesTests {
    @Test("A test that exceeds its time limit records an issue and is cancelled")
    func tooLong() async throws {
        let test = try #require(Test.current)
        let testCase = try #require(Test.Case.current)
        let issues = try await recordedIssues {
            try await FewAtOnce(limit: .milliseconds(1)).provideScope(for: test, testCase: testCase) {
                try? await ContinuousClock().sleep(for: .seconds(3_600))
            }
        }
        #expect(issues.count == 1 && issues[0].contains("has not ended"))
    }

    @Test("The watchdog exits the process and names the test if a test ignores cancellation", .live, .blocking)
    func watchdog() async {
        let result = await #expect(processExitsWith: .exitCode(1), observing: [\.standardErrorContent]) {
            await withWatchdog(for: "a stuck test", limit: .milliseconds(1)) { Thread.blockForAMinute() }
        }
        let errors = String(decoding: result?.standardErrorContent ?? [], as: UTF8.self)
        #expect(errors.contains("a stuck test"))
    }

    @Test("Waiting with until fails the test if the condition is still false at the poll limit", .live)
    func pollLimit() async throws {
        let issues = try await recordedIssues {
            await #expect(throws: ExpectationFailedError.self) { try await until(pollLimit: 2) { false } }
        }
        #expect(issues == ["the condition is still false after 2 polls"])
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
        let issues = try await recordedIssues {
            try await program.provideScope(for: test, testCase: nil) { Issue.record("the test has run") }
        }
        #expect(issues.count == 1 && issues[0].contains(program.path))
    }
}

extension Thread {
    fileprivate static func blockForAMinute() { sleep(forTimeInterval: 60) }
}
