import Synchronization

/// Turns SIGTERM and SIGINT into a request to shut down, for as long as any part of the process listens for one.
package enum ShutdownSignals {
    private struct State {
        var listeners = 0
        var request = OneShot<ContinuousClock.Instant>()
        /// The number of listeners that have left without obeying the request. Each is expected to listen again.
        var expectedListeners = 0
        var restoreActions: [@Sendable () -> Void] = []
        /// The addresses of the handler of SIGTERM that the first listener has found, and of the one it has installed.
        var handlers = (found: 0, installed: 0)
        var hasReportedOtherHandler = false
    }

    private static let signals: [Signal] = [.terminate, .interrupt]
    /// `timeout` and some supervisors signal a process and then its group. Signals this close together are one request.
    private static let repetitionWindow = Duration.seconds(1)
    private static let state = Mutex(State())

    /// Begins to listen. The first signal fires the result, and a later one ends the process at once.
    ///
    /// The result has already fired if an earlier listener has left the request pending.
    package static func listen() throws(SystemError) -> OneShot<ContinuousClock.Instant> {
        try state.withLock { state throws(SystemError) in
            if state.listeners == 0 {
                if state.expectedListeners == 0 { state.request = OneShot() }
                state.restoreActions = signals.map(Signals.saveAction)
                let found = Signals.handlerAddress(of: .terminate)
                try Signals.handle(signals) { [request = state.request] signal in
                    if let first = request.value, first.duration(to: .now) > repetitionWindow {
                        Signals.end(by: signal)
                    }
                    request.fire(.now)
                }
                state.handlers = (found, Signals.handlerAddress(of: .terminate))
            }
            state.listeners += 1
            state.expectedListeners = max(0, state.expectedListeners - 1)
            return state.request
        }
    }

    /// Returns if other code had taken SIGTERM before ``listen()``, or takes it later. Only one call in a process
    /// returns, and the others wait until they are cancelled.
    ///
    /// Ignoring the signal counts too, because programs do that when they receive it through a Dispatch source. The
    /// system does not announce a new handler, so the call looks once a second.
    package static func waitForOtherHandler() async throws {
        while !reportsOtherHandler() { try await Task.sleep(for: .seconds(1)) }
    }

    private static func reportsOtherHandler() -> Bool {
        state.withLock { state in
            guard state.listeners > 0, !state.hasReportedOtherHandler else { return false }
            let (found, installed) = state.handlers
            state.hasReportedOtherHandler =
                (found != 0 && found != installed) || Signals.handlerAddress(of: .terminate) != installed
            return state.hasReportedOtherHandler
        }
    }

    /// Balances one call of ``listen()``. After the last one, the signals are handled as they were before.
    ///
    /// - Parameter leavingRequestPending: whether a request that has been made also applies to the next listener.
    package static func stopListening(leavingRequestPending: Bool) {
        state.withLock { state in
            if leavingRequestPending, state.request.value != nil { state.expectedListeners += 1 }
            state.listeners -= 1
            if state.listeners == 0 { for restore in state.restoreActions { restore() } }
        }
    }
}
