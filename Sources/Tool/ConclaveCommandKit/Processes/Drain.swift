import ConclaveSystem

/// A graceful stop: after the first signal nothing begins, and what has begun gets some time to end. A second signal ends that time.
struct Drain: Sendable {
    let limit: Duration

    private let first = OneShot<ContinuousClock.Instant>()
    private let second = OneShot<Void>()

    init(limit: Duration) { self.limit = limit }

    /// Takes a signal.
    func take() {
        let now = ContinuousClock.now
        if !first.fire(now), let before = first.value, now - before >= SignalRelay.oneRequest { second.fire(()) }
    }

    /// Waits for the first signal.
    @Sendable func begun() async throws(CancellationError) { _ = try await first.wait() }

    /// Waits until the time after the first signal is over.
    func over() async throws {
        let end = try await first.wait() + limit
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await Task.sleep(until: end, clock: .continuous) }
            group.addTask { try await second.wait() }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    /// Runs a body that ends by itself after ``begun()``, and cancels it when its time is over.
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
