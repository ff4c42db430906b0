import ConclaveSystem
package import Testing

/// Runs tests of real servers, sockets and processes a few at a time, and cancels those that go on for too long.
///
/// Swift Testing starts all tests at once. With few processors, each of hundreds of tests then runs only once in many
/// seconds, and the timeouts of servers, clients and tests expire.
package struct FewAtOnce: SuiteTrait, TestTrait, TestScoping {
    /// How much longer than its limit a test may take, by waiting for threads or after its cancellation.
    private static let grace = Duration.seconds(600)
    private static let turnstile: Turnstile = {
        // A shell on macOS allows 256 descriptors, which is too few for this many tests at once.
        ProcessStatistics.raiseDescriptorLimit()
        return Turnstile(places: 12)
    }()
    /// A test can get this trait twice. It would deadlock if it waited for a second place while it holds the first.
    @TaskLocal private static var hasPlace = false

    package let isRecursive = true
    let limit: Duration

    package init(limit: Duration) { self.limit = limit }

    package func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @concurrent @Sendable () async throws -> Void
    ) async throws {
        guard testCase != nil, !Self.hasPlace else { return try await function() }
        ProductLog.takeWarnings()
        let annotation = IssueHandlingTrait.compactMapIssues { issue in
            var issue = issue
            issue.comments.append("This test ran in real time. The product's warnings are in \(ProductLog.path)")
            return issue
        }
        try await annotation.provideScope(for: test, testCase: testCase) {
            // A failed `#require` has already recorded its issue.
            guard let error = await run(test, function), !(error is ExpectationFailedError) else { return }
            Issue.record(error, sourceLocation: test.sourceLocation)
        }
    }

    /// Waits for a place, runs the test there, and returns the error that it threw.
    private func run(_ test: Test, _ function: @concurrent @Sendable () async throws -> Void) async -> (any Error)? {
        await Self.turnstile.enter()
        // The first tests get their places while thousands of others still compute, and a task then waits minutes for a
        // thread on a slow machine. Every timeout of a real test would expire, so it begins when threads are free
        // again.
        var promptWakeUps = 0
        while promptWakeUps < 3 {
            let start = ContinuousClock.now
            try? await ContinuousClock().sleep(for: .milliseconds(10))
            promptWakeUps = .now - start < .milliseconds(500) ? promptWakeUps + 1 : 0
        }
        let failure = await withWatchdog(for: "\(test.id)", limit: limit + Self.grace) {
            await Self.$hasPlace.withValue(true) {
                await withoutActuallyEscaping(function) { await Self.failure(of: $0, within: limit) }
            }
        }
        await Self.turnstile.leave()
        return failure
    }

    private enum End: Sendable {
        case returned
        case threw(any Error)
        case tooLong
    }

    private static func failure(
        of function: @escaping @concurrent @Sendable () async throws -> Void, within limit: Duration
    ) async -> (any Error)? {
        await withTaskGroup(of: End.self) { group in
            group.addTask {
                do {
                    try await function()
                    return .returned
                } catch {
                    return .threw(error)
                }
            }
            group.addTask {
                // Thousands of computing tests occupy all threads for minutes on a busy machine. Each step waits for a
                // thread as the test does, so that this time does not count towards the limit.
                for _ in 0..<1_000 where !Task.isCancelled { try? await ContinuousClock().sleep(for: limit / 1_000) }
                return .tooLong
            }
            defer { group.cancelAll() }
            var end = await group.next()
            if case .tooLong = end {
                Issue.record("the test has not ended within \(limit), and is cancelled")
                group.cancelAll()
                end = await group.next()
            }
            if case .threw(let error) = end { return error }
            return nil
        }
    }
}

extension Trait where Self == FewAtOnce {
    /// For tests with real servers, sockets or processes. They run a few at a time, and each fails three minutes after
    /// its own start.
    package static var live: FewAtOnce { FewAtOnce(limit: .seconds(180)) }
}
