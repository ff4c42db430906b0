import Synchronization

/// What happens when the process is asked to end.
///
/// The first request cancels the running command, which cleans up; the second ends the process on the spot. A command
/// may take requests itself, for instance to pass them on to a process that it started.
package final class Interrupts: Sendable {
    /// Takes a signal, and whether it came from a key of the terminal, which sends it to everybody in its foreground.
    package typealias Handler = @Sendable (_ signal: Int32, _ isKey: Bool) -> Void

    private struct State {
        /// The signal that asked first.
        var received: Int32?
        /// The signal that a handler has got last.
        var handled: Int32?
        var cancel: (@Sendable () -> Void)?
        var handler: Handler?
    }

    private let state = Mutex(State())
    private let end: @Sendable (Int32) -> Void

    /// - Parameter end: ends the process by a signal.
    package init(end: @escaping @Sendable (Int32) -> Void = { _ in }) { self.end = end }

    /// The signal that asked the command to end, if one did.
    package var received: Int32? { state.withLock(\.received) }

    /// The signal that a handler has got last: whoever runs one command after the other begins no more.
    package var handled: Int32? { state.withLock(\.handled) }

    /// The signal that came last, whoever took it.
    package var last: Int32? { state.withLock { $0.handled ?? $0.received } }

    /// Ends the process on the spot, without cleaning up: what it holds is freed when its session ends.
    package func endNow(by signal: Int32) { end(signal) }

    /// Takes a signal. Called on any thread.
    package func deliver(_ signal: Int32, isKey: Bool = false) {
        enum Step {
            case handle(Handler)
            case cancel((@Sendable () -> Void)?)
            case end
        }
        let step: Step = state.withLock { state in
            if let handler = state.handler {
                state.handled = signal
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

    /// Says how the running command is cancelled; at once if a signal has come already.
    package func cancelling(with cancel: @escaping @Sendable () -> Void) {
        let isLate = state.withLock { state in
            state.cancel = cancel
            return state.received != nil
        }
        if isLate { cancel() }
    }

    /// Hands signals to a handler while the body runs, and the one that came before it as well.
    package func handled<R>(
        by handler: @escaping @Sendable (Int32) -> Void, during body: () async throws -> R
    ) async rethrows -> R {
        try await handled(by: { signal, _ in handler(signal) }, during: body)
    }

    /// The same, for who wants to know where a signal comes from.
    package func handled<R>(
        by handler: @escaping Handler, during body: () async throws -> R
    ) async rethrows -> R {
        let early = state.withLock { state in
            state.handler = handler
            return state.received
        }
        // The key was pressed before there was anything to hear it.
        if let early { handler(early, false) }
        defer { state.withLock { $0.handler = nil } }
        return try await body()
    }
}
