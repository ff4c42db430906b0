import ConclaveSystem
import Synchronization

/// Handles the signals that ask the process to exit.
///
/// The first signal cancels the running command, which then cleans up. A second signal ends the process immediately. A
/// command may install its own handler instead, for example to forward signals to a child process.
package final class Interrupts: Sendable {
    /// Receives a signal. `isKey` is true if it came from the keyboard, in which case the terminal has sent it to the
    /// whole foreground process group.
    package typealias Handler = @Sendable (_ signal: Int32, _ isKey: Bool) -> Void

    private struct State {
        /// The first signal that arrived while no handler was installed.
        var received: Int32?
        /// The last signal that was passed to a handler.
        var handled: Int32?
        var isStopRequested = false
        var cancel: (@Sendable () -> Void)?
        var handler: Handler?
    }

    private let state = Mutex(State())
    private let end: @Sendable (Int32) -> Void

    /// - Parameter end: ends the process by a signal.
    package init(end: @escaping @Sendable (Int32) -> Void = { _ in }) { self.end = end }

    /// The signal that asked the command to end, if one did.
    package var received: Int32? { state.withLock(\.received) }

    /// The last signal that was passed to a handler.
    package var handled: Int32? { state.withLock(\.handled) }

    /// Whether SIGTERM or SIGINT has been passed to a handler, after which no further job may start. Other signals do
    /// not count, because many programs take them as a request to reload.
    var isStopRequested: Bool { state.withLock(\.isStopRequested) }

    /// The last signal passed to a handler, or else the signal that cancelled the command.
    package var last: Int32? { state.withLock { $0.handled ?? $0.received } }

    /// Waits for at most 200 pauses until SIGINT is the last signal, if `status` says that SIGINT has ended a job.
    ///
    /// Ctrl-C reaches a job and the tool together. On a busy machine, the job can die and the command can end before the
    /// thread that delivers the tool's own signal has run. The tool must not wait after any other status, because it
    /// would then swallow a Ctrl-C that was meant for the enclosing shell.
    package func waitForCtrlC(after status: Int32, pause: () -> Void = { ThreadHandle.pause(milliseconds: 1) }) {
        let signal = Signal.interrupt.rawValue
        guard status == ExitCode.signal(signal) else { return }
        for _ in 0..<200 where last != signal { pause() }
    }

    /// Ends the process immediately without cleanup. Its locks are released only when its session expires.
    package func endNow(by signal: Int32) { end(signal) }

    /// Processes an incoming signal. This may be called on any thread.
    package func deliver(_ signal: Int32, isKey: Bool = false) {
        enum Step {
            case handle(Handler)
            case cancel((@Sendable () -> Void)?)
            case end
        }
        let step: Step = state.withLock { state in
            if let handler = state.handler {
                state.handled = signal
                if [.terminate, .interrupt].contains(Signal(rawValue: signal)) { state.isStopRequested = true }
                return .handle(handler)
            }
            guard state.received == nil else { return .end }
            state.received = signal
            return .cancel(state.cancel)
        }
        switch step {
        case .handle(let handler): handler(signal, isKey)
        case .cancel(let cancel): cancel?()
        case .end: end(signal)
        }
    }

    /// Registers the closure that cancels the running command, and calls it immediately if a signal has already
    /// arrived.
    package func cancelling(with cancel: @escaping @Sendable () -> Void) {
        let isLate = state.withLock { state in
            state.cancel = cancel
            return state.received != nil
        }
        if isLate { cancel() }
    }

    /// Passes signals to `handler` while `body` runs. A signal that arrived earlier is passed on first.
    package func handled<R>(
        by handler: @escaping @Sendable (Int32) -> Void, during body: () async throws -> R
    ) async rethrows -> R {
        try await handled(by: { signal, _ in handler(signal) }, during: body)
    }

    /// Passes signals to `handler` while `body` runs, and also tells it whether each signal came from the keyboard.
    package func handled<R>(
        by handler: @escaping Handler, during body: () async throws -> R
    ) async rethrows -> R {
        let early = state.withLock { state in
            state.handler = handler
            return state.received
        }
        // Never mark an early signal as a keyboard signal, because no child process existed yet to receive it from the
        // terminal.
        if let early { handler(early, false) }
        defer { state.withLock { $0.handler = nil } }
        return try await body()
    }
}
