package import Testing

/// Runs each test on an ``OwnThread``.
package struct OnOwnThread: SuiteTrait, TestTrait, TestScoping {
    package let isRecursive = true

    package func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @concurrent @Sendable () async throws -> Void
    ) async throws {
        guard testCase != nil else { return try await function() }
        try await withTaskExecutorPreference(OwnThread()) { try await function() }
    }
}

extension Trait where Self == OnOwnThread {
    /// For tests that block their thread, as `#expect(processExitsWith:)` does until its process ends. Two such tests
    /// could take all of Swift's pool, and other tests' sessions would expire. List this trait after `.live`.
    package static var blocking: OnOwnThread { OnOwnThread() }
}
