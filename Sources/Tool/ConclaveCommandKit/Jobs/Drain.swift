import ConclaveSystem

/// A graceful shutdown. After the first signal no new work starts, and running work has `limit` to finish. A second
/// signal ends that period immediately.
struct Drain: Sendable {
    let limit: Duration

    private let first = OneShot<ContinuousClock.Instant>()
    private let second = OneShot<Void>()

    init(limit: Duration) { self.limit = limit }

    /// Records a signal. A repetition that arrives almost immediately counts as the same request.
    func take() {
        let now = ContinuousClock.now
        if !first.fire(now), let before = first.value, now - before >= SignalRelay.mergeInterval { second.fire(()) }
    }

    /// Whether a second signal has ended the period.
    var isCutShort: Bool { second.value != nil }

    /// Waits for the first signal.
    @Sendable func begun() async throws(CancellationError) { _ = try await first.wait() }

    /// Waits until `limit` has passed since the first signal, or until a second signal arrives.
    func over() async throws {
        let end = try await first.wait() + limit
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await Task.sleep(until: end, clock: .continuous) }
            group.addTask { try await second.wait() }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    /// Runs `body`, which should finish on its own once ``begun()`` returns. Cancels it when the drain period is over.
    func run(_ interrupts: Interrupts, _ body: @escaping @Sendable () async throws -> Void) async throws {
        try await interrupts.handled(by: { _ in take() }) {
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await body() }
                group.addTask { try await over() }
                defer { group.cancelAll() }
                try await group.next()
            }
        }
    }
}
