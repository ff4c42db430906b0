import Synchronization

/// Forwards signals to a job. Signals that arrive while the job is starting are buffered.
final class SignalRelay: Sendable {
    private struct State {
        var pending: [Int32] = []
        var job: Job?
        var last: (signal: Int32, at: ContinuousClock.Instant)?
    }

    /// Repetitions of a signal within this interval count as one. `timeout` and shells signal a process and then its
    /// group. A program run directly would also see only one signal, because the kernel merges pending signals.
    static let mergeInterval = Duration.milliseconds(50)

    private let state = Mutex(State())

    /// Forwards a signal from ``Interrupts``. Keyboard signals are not forwarded to a running job that shares the
    /// terminal, because the job receives them directly.
    @Sendable func take(_ signal: Int32, isKey: Bool) {
        let now = ContinuousClock.now
        let job: Job? = state.withLock { state in
            defer { state.last = (signal, now) }
            if let last = state.last, last.signal == signal, now - last.at < Self.mergeInterval { return nil }
            if state.job == nil { state.pending.append(signal) }
            return isKey && Job.sharesTerminal && state.job?.hasGuard == true ? nil : state.job
        }
        job?.send(signal)
    }

    func attach(_ job: Job) {
        let pending = state.withLock { state in
            state.job = job
            return state.pending
        }
        for signal in pending { job.send(signal) }
    }
}

extension Job {
    /// Starts the user's command and runs `body` with the job. From the start, termination signals are forwarded to the
    /// job instead of cancelling this task, so the tool exits only after the job.
    ///
    /// - Parameter body: Must not return before the job is over.
    static func run<R>(
        _ words: [String], _ context: ToolContext, environment: [String: String], input: [UInt8]? = nil,
        patience: Duration, hold: JobHold? = nil, will: SessionWill?, _ body: (Job) async throws -> R
    ) async throws -> R {
        let relay = SignalRelay()
        return try await context.interrupts.handled(by: relay.take) {
            try Task.checkCancellation()
            let job = try await start(
                words, environment: environment, input: input, tool: context.executable, patience: patience, hold: hold,
                will: will, console: context.console)
            relay.attach(job)
            return try await body(job)
        }
    }
}
