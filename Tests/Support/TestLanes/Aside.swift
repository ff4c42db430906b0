import Foundation
package import Testing

/// Runs tests that compute for seconds on separate threads of low priority.
///
/// Swift's cooperative pool has one thread per processor. Tests of real servers run in that pool, and would time out if
/// long computations occupied it.
package struct Aside: SuiteTrait, TestTrait, TestScoping {
    /// The time limit of a test. Set `CONCLAVE_TEST_MINUTES` to raise it for more seeds or cases than usual.
    private static let limit = Duration.seconds(
        60 * (ProcessInfo.processInfo.environment["CONCLAVE_TEST_MINUTES"].flatMap { Int($0) } ?? 60))

    package let isRecursive = true

    package func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @concurrent @Sendable () async throws -> Void
    ) async throws {
        // The limit includes the wait for a thread, which can last as long as all other tests together.
        try await withWatchdog(for: "\(test.id)", limit: Self.limit) {
            try await withTaskExecutorPreference(ComputingThreads.shared) { try await function() }
        }
    }
}

extension Trait where Self == Aside {
    /// Runs the test on separate threads of low priority.
    package static var aside: Aside { Aside() }
}

/// Two threads that run jobs in the order of their arrival.
// Safe to share: `waiting` is only touched while the condition is locked.
private final class ComputingThreads: TaskExecutor, @unchecked Sendable {
    static let shared = ComputingThreads()

    private let condition = NSCondition()
    private var waiting: [UnownedJob] = []

    private init() {
        for _ in 0..<2 {
            Thread.startComputing { [self] in
                while true {
                    condition.lock()
                    while waiting.isEmpty { condition.wait() }
                    let job = waiting.removeFirst()
                    condition.unlock()
                    job.runSynchronously(on: asUnownedTaskExecutor())
                }
            }
        }
    }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        condition.lock()
        waiting.append(job)
        condition.signal()
        condition.unlock()
    }
}
