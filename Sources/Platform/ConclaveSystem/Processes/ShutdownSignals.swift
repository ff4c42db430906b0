import Synchronization

/// Turns SIGTERM and SIGINT into a request to shut down, for as long as any part of the process listens for one.
package enum ShutdownSignals {
    private struct State {
        var listeners = 0
        var request = OneShot<ContinuousClock.Instant>()
        var restoreActions: [@Sendable () -> Void] = []
    }

    private static let signals: [Signal] = [.terminate, .interrupt]
    /// `timeout` and some supervisors signal a process and then its group. Signals this close together are one request.
    private static let repetitionWindow = Duration.seconds(1)
    private static let state = Mutex(State())

    /// Begins to listen. The first signal fires the result, and a later one ends the process at once.
    package static func listen() throws(SystemError) -> OneShot<ContinuousClock.Instant> {
        try state.withLock { state throws(SystemError) in
            if state.listeners == 0 {
                state = State(restoreActions: signals.map(Signals.saveAction))
                try Signals.handle(signals) { [request = state.request] signal in
                    if let first = request.value, first.duration(to: .now) > repetitionWindow {
                        Signals.end(by: signal)
                    }
                    request.fire(.now)
                }
            }
            state.listeners += 1
            return state.request
        }
    }

    /// Balances one call of ``listen()``. After the last one, the signals are handled as they were before.
    package static func stopListening() {
        state.withLock { state in
            state.listeners -= 1
            if state.listeners == 0 { for restore in state.restoreActions { restore() } }
        }
    }
}
