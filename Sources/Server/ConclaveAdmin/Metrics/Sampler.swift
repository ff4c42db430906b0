import ConclaveCore
import ConclaveSystem
import ConclaveTransport

/// Runs a blocking measurement on a separate thread, one at a time. Use this class only on the event loop.
///
/// Metrics matter most when a disk hangs, so callers wait for a measurement only until a timeout.
final class Sampler<Value: Sendable> {
    private enum State {
        case idle
        /// A measurement is running. `waiters` has one callback for each connection that needs the result.
        case measuring(TimerToken, waiters: [() -> Void])
        case overdue
    }

    /// The latest result, or `nil` until the first measurement has finished.
    private(set) var last: Value?
    private let loop: EventLoop
    private let timeoutMilliseconds: Int64
    private let measure: @Sendable () -> Value
    private var state = State.idle

    init(on loop: EventLoop, timeoutMilliseconds: Int64 = 1_000, _ measure: @escaping @Sendable () -> Value) {
        self.loop = loop
        self.timeoutMilliseconds = timeoutMilliseconds
        self.measure = measure
    }

    /// Requests a measurement. Calls `done` once, when ``last`` has been updated or the timeout has passed.
    func refresh(then done: @escaping () -> Void) {
        switch state {
        case .overdue: done()
        case .measuring(let timer, var waiters):
            // Drop the state's reference to the array, so that appending does not copy it.
            state = .idle
            waiters.append(done)
            state = .measuring(timer, waiters: waiters)
        case .idle:
            guard start() else { return done() }
            let end = SystemClock.now().advanced(byMilliseconds: timeoutMilliseconds)
            state = .measuring(loop.schedule(at: end) { [self] in enter(.overdue) }, waiters: [done])
        }
    }

    private func start() -> Bool {
        let finish = { [weak self] (value: Value) in
            self?.last = value
            self?.enter(.idle)
        }
        // If no thread can be started, the caller falls back to the previous measurement.
        let thread = try? ThreadHandle(name: "conclave-sample") {
            [loop, measure, finish = LoopConfined(finish, on: loop)] in
            let value = measure()
            loop.submit { finish.withValue { $0(value) } }
        }
        return thread != nil
    }

    private func enter(_ next: State) {
        guard case .measuring(let timer, let waiters) = exchange(&state, with: next) else { return }
        if case .idle = next { loop.cancel(timer) }
        for done in waiters { done() }
    }
}
