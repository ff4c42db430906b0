package import Testing

/// The clock of the running test, which is virtual or real.
package enum TestClock {
    package static var isVirtual: Bool { TimelineThread.timeline != nil }

    package static var now: ContinuousClock.Instant { TimelineThread.timeline?.continuousNow ?? .now }

    static func sleep(for duration: Duration) async throws {
        guard let timeline = TimelineThread.timeline else { return try await ContinuousClock().sleep(for: duration) }
        try await timeline.sleep(for: duration)
    }
}

/// Expects that `body` takes less than `limit` of virtual time, and returns how long it took.
///
/// When a virtual test is repeated in real time, the limit is not checked, because it would measure the machine.
@discardableResult
package func expectEnd(
    within limit: Duration, sourceLocation: SourceLocation = #_sourceLocation, _ body: () async throws -> Void
) async rethrows -> Duration {
    let start = TestClock.now
    try await body()
    let duration = TestClock.now - start
    if TestClock.isVirtual { #expect(duration < limit, sourceLocation: sourceLocation) }
    return duration
}
