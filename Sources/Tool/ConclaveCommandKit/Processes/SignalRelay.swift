import Synchronization

/// Passes signals on to a job, those that come while it is being started as well.
final class SignalRelay: Sendable {
    private struct State {
        var pending: [Int32] = []
        var job: Job?
        var last: (signal: Int32, at: ContinuousClock.Instant)?
    }

    /// `timeout` and shells send a signal to a process and then to its group, which is one request. Programs that get it
    /// directly see one too, for a signal that waits to be felt does not come twice.
    static let oneRequest = Duration.milliseconds(50)

    private let state = Mutex(State())

    /// Takes what ``Interrupts`` has got. A job that shares the terminal hears its keys by itself, but not before it
    /// has been started.
    @Sendable func take(_ signal: Int32, isKey: Bool) {
        let now = ContinuousClock.now
        let job: Job? = state.withLock { state in
            defer { state.last = (signal, now) }
            if let last = state.last, last.signal == signal, now - last.at < Self.oneRequest { return nil }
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
    /// Starts a command for the user and attends to it; from here on a request to end is the command's affair, also one
    /// that comes while it is being started: when it has ended, so do we.
    ///
    /// - Parameter body: must not return before the job is over.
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
