import ConclaveCore
import ConclaveSystem
import ConclaveTransport

/// Takes a measurement that may block, off the loop and one at a time. Lives on the loop.
///
/// Metrics matter most when a disk stands still, so nobody waits for a measurement longer than the patience.
final class Sampler<Value: Sendable> {
    private enum State {
        case idle
        /// With one waiter for each connection that has asked.
        case measuring(TimerToken, waiters: [() -> Void])
        case overdue
    }

    /// `nil` until the first measurement has ended.
    private(set) var last: Value?
    private let loop: EventLoop
    private let patienceMilliseconds: Int64
    private let measure: @Sendable () -> Value
    private var state = State.idle

    init(on loop: EventLoop, patienceMilliseconds: Int64 = 1_000, _ measure: @escaping @Sendable () -> Value) {
        self.loop = loop
        self.patienceMilliseconds = patienceMilliseconds
        self.measure = measure
    }

    /// - Parameter done: called once, when ``last`` is new or the patience is over.
    func refresh(then done: @escaping () -> Void) {
        switch state {
        case .overdue: done()
        case .measuring(let timer, var waiters):
            // Lets go of the array, so that it grows in place.
            state = .idle
            waiters.append(done)
            state = .measuring(timer, waiters: waiters)
        case .idle:
            guard start() else { return done() }
            let end = SystemClock.now().advanced(byMilliseconds: patienceMilliseconds)
            state = .measuring(loop.schedule(at: end) { [self] in enter(.overdue) }, waiters: [done])
        }
    }

    private func start() -> Bool {
        let finish = { [weak self] (value: Value) in
            self?.last = value
            self?.enter(.idle)
        }
        // Without a thread the last measurement has to do.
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
