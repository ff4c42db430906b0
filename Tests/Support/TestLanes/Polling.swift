package import Testing

/// Waits for a condition that no event announces, by polling it every 2 ms.
///
/// The limit counts polls, so a machine that stalls uses none of it up. The default is a minute or more.
///
/// - Throws: `CancellationError` if the task is cancelled. At the limit the test fails at the caller's line.
package func until(
    pollLimit: Int = 30_000, sourceLocation: SourceLocation = #_sourceLocation, _ condition: () async throws -> Bool
) async throws {
    let cameTrue = try await waiting(for: "a condition", at: sourceLocation) {
        try await comesTrue(polls: pollLimit, every: .milliseconds(2), condition)
    }
    try #require(cameTrue, "the condition is still false after \(pollLimit) polls", sourceLocation: sourceLocation)
}

/// Polls a condition a limited number of times, for callers that also accept that it stays false.
package func comesTrue(
    polls: Int = 1_000, every interval: Duration = .milliseconds(10), _ condition: () async throws -> Bool
) async throws -> Bool {
    for _ in 0..<polls {
        if try await condition() { return true }
        try await TestClock.sleep(for: interval)
    }
    return try await condition()
}
