import ConclaveCore
import ConclaveSession
import ConclaveSystem
import Synchronization

extension SessionDriver {
    // MARK: Closing

    /// Ends the session and returns when it has ended; see ``ZooKeeperClient/close()``.
    package func close() async {
        closeInBackground()
        await isOver.outcome()
        await waitUntilDelivered()
    }

    /// Whether the client was closed without a reply from a server, so that its session may still exist.
    var isCloseUnconfirmed: Bool { state.withLock { $0.machine.end?.cause == .closed && !$0.wasEndedByServer } }

    /// Whether the session was established and has ended without a word from a server, so that it may still exist.
    var mayOutliveItsEnd: Bool {
        state.withLock { state in
            guard let end = state.machine.end, end.cause != .unreachable else { return false }
            return !state.wasEndedByServer && state.machine.identity.session != .none
        }
    }

    /// Waits until the instruments have received all events. Call this only after the session has ended.
    func waitUntilDelivered() async { await reporter.dispatcher?.waitUntilDelivered() }

    func closeInBackground() {
        runtime.submit {
            let now = self.runtime.turn
            self.state.withLock { if now < $0.machine.validUntil { $0.closedWhileAliveAt = now } }
            self.handle { $0.close(now: now) }
            // Stop lock holders now, because another client may acquire their locks before the reply to the close
            // arrives.
            self.endHolds(.sessionOver(ZooKeeperError(.closed, message: "hold: the client is being closed")))
        }
    }

    // MARK: States

    func observeStates() -> AsyncStream<SessionState> {
        let (stream, observer) = AsyncStream<SessionState>.makeStream(bufferingPolicy: .bufferingNewest(64))
        let number = state.withLock { state -> UInt64? in
            observer.yield(SessionState(state.machine.status))
            guard state.machine.end == nil else { return nil }
            state.nextObserver += 1
            state.observers[state.nextObserver] = observer
            return state.nextObserver
        }
        guard let number else {
            observer.finish()
            return stream
        }
        // This closure forms a reference cycle through `observers`, which is broken when the reader or the session
        // ends.
        observer.onTermination = { _ in
            self.state.withLock { _ = $0.observers.removeValue(forKey: number) }
        }
        return stream
    }

    // MARK: Outages

    var lacksConnection: Bool { state.withLock { $0.machine.end == nil && $0.isInOutage } }

    /// See `SessionMachine.outage(patience:now:)`.
    func outageReason(patience: Duration) -> String? {
        let now = runtime.sessionNow
        return state.withLock { $0.machine.outage(patience: patience, now: now) }
    }

    var outage: OneShot<Void> { state.withLock { $0.outage } }

    /// Marks a new session as starting in an outage, because the previous session could not reach any server.
    func beginOutage() { state.withLock { $0.beginOutage() }?.fire(()) }

    /// Whether the session ended within the last second because no server was reachable. If so, the next session can
    /// assume that the outage continues.
    var endedInRecentOutage: Bool {
        state.withLock { $0.endedInOutage }.map { runtime.sessionNow.duration(since: $0) < .seconds(1) } ?? false
    }

    // MARK: The hold window

    func holdEnd() async throws(CancellationError) -> ZooKeeperClient.HoldEnd {
        let (known, coming) = state.withLock { (presentEnd(of: $0), $0.holdEnd) }
        if let known { return known }
        return try await coming.wait()
    }

    /// Registers a callback that runs once, on the event loop, when the session has ended or may have expired. If that
    /// is already the case, the callback runs immediately.
    ///
    /// - Returns: the id to pass to ``forgetHoldObserver(_:)``.
    package func observeHoldEnd(_ observer: @escaping @Sendable (ZooKeeperClient.HoldEnd) -> Void) -> UInt64 {
        let (known, number) = state.withLock { state in
            state.nextObserver += 1
            let known = presentEnd(of: state)
            if known == nil { state.holdObservers[state.nextObserver] = observer }
            return (known, state.nextObserver)
        }
        if let known { observer(known) }
        return number
    }

    package func forgetHoldObserver(_ number: UInt64) {
        // Return the closure from `withLock`, so that its captured values are released outside the lock.
        _ = state.withLock { $0.holdObservers.removeValue(forKey: number) }
    }

    private func presentEnd(of state: DriverState) -> ZooKeeperClient.HoldEnd? {
        if let end = state.machine.end { return .sessionOver(ZooKeeperError(end.code, message: "hold: \(end.reason)")) }
        return state.machine.validUntil <= runtime.sessionNow ? .lapsed : nil
    }

    func endHolds(_ end: ZooKeeperClient.HoldEnd) {
        let (waiting, observers) = state.withLock { state in
            (exchange(&state.holdEnd, with: OneShot()), exchange(&state.holdObservers, with: [:]))
        }
        waiting.fire(end)
        for (_, observer) in observers.sorted(by: { $0.key < $1.key }) { observer(end) }
    }
}
