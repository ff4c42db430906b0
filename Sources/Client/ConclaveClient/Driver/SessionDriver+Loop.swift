import ConclaveCore
import ConclaveSession
import ConclaveSystem
import Synchronization

/// The part of the driver that runs on the event loop. It feeds events to the session machine and performs the
/// resulting actions.
extension SessionDriver {
    func start() {
        runtime.submit { self.handle { $0.start(now: self.runtime.turn) } }
    }

    // MARK: From the connection

    package func received(_ link: UInt32, _ bytes: Span<UInt8>) {
        let now = runtime.turn
        state.withLock { state in
            state.machine.received(link, bytes, now: now)
            collect(&state, afterReceiving: true)
        }
        perform()
    }

    /// Handles a connection that was lost or could not be opened.
    package func lost(_ link: UInt32, _ reason: String) {
        state.withLock { $0.closed(link) }
        handle { $0.connectionLost(link, reason: reason, now: self.runtime.turn) }
    }

    package func becameWritable() {
        state.withLock { $0.unblocked() }
        flush()
    }

    /// Abandons the session because the event loop's thread is exiting.
    package func loopEnded() {
        handle { $0.abandon(reason: "the client's event loop has ended") }
    }

    // MARK: The machine

    func handle(_ event: (inout SessionMachine) -> Void) {
        state.withLock { state in
            event(&state.machine)
            collect(&state)
        }
        perform()
    }

    /// Takes the machine's actions and looks up the waiters, watches and observers that they affect. Runs under the
    /// driver's lock.
    ///
    /// This must not resume a cancellable task, or it could deadlock. Resuming takes the task's lock, and the task's
    /// cancellation handlers take the driver's lock while holding the task's lock.
    private func collect(_ state: inout DriverState, afterReceiving: Bool = false) {
        link.store(state.machine.currentLink, ordering: .releasing)
        state.machine.takeActions(into: &deferred.actions)
        for action in deferred.actions {
            switch action {
            case .complete(let id, let outcome):
                if let waiter = state.waiters.complete(id, outcome) {
                    deferred.resumptions.append((waiter, outcome))
                } else if let cell = state.pipelined.removeValue(forKey: id) {
                    deferred.outcomes.append((cell, outcome))
                }
            case .fire(let watcher, let event):
                guard let target = state.watches[watcher] else { continue }
                if case .once = target { state.watches[watcher] = nil }
                deferred.events.append((target, watcher, event))
            case .endWatch(let watcher, let code):
                if let target = state.watches.removeValue(forKey: watcher) { deferred.endings.append((target, code)) }
            case .changed(let status):
                switch status {
                case .connecting: break
                case .over: state.wasEndedByServer = afterReceiving
                case .suspended: deferred.outage = state.beginOutage() ?? deferred.outage
                case .connected, .reconnected, .readOnly: state.endOutage()
                }
                deferred.states += state.observersInOrder.map { ($0, SessionState(status)) }
            case .resolve, .connect, .disconnect, .holdLapsed, .probe, .check, .kerberos: break
            }
        }
        var foundNoServer = false
        if case .connecting = state.machine.status, state.machine.hasTriedAllHosts {
            foundNoServer = true
            deferred.outage = state.beginOutage() ?? deferred.outage
        }
        guard state.machine.hasEvents else { return }
        for event in state.machine.takeEvents(now: runtime.turn) {
            reporter.dispatcher?.tell(event)
            if reporter.needsWarnCalls { deferred.warnings.append((event, foundNoServer)) }
        }
    }

    /// Delivers the collected results and performs the actions in order, then sends the output and resets the timer.
    /// Runs outside the lock.
    private func perform() {
        // Print warnings before any caller is resumed, because that caller may end the process.
        if !deferred.warnings.isEmpty {
            for (event, foundNoServer) in deferred.warnings { reporter.warn(of: event, foundNoServer: foundNoServer) }
            deferred.warnings = []
        }
        deferred.outage.take()?.fire(())
        for (observer, state) in deferred.states { observer.yield(state) }
        deferred.states.removeAll(keepingCapacity: true)
        // Deliver watch events before replies, so that a caller never sees a change before the event for that change.
        deliverWatchEvents()
        for (waiter, outcome) in deferred.resumptions { waiter.resume(returning: outcome) }
        deferred.resumptions.removeAll(keepingCapacity: true)
        for (cell, outcome) in deferred.outcomes { cell.fire(outcome) }
        deferred.outcomes.removeAll(keepingCapacity: true)
        // No action re-enters the driver synchronously, so `deferred.actions` cannot change during this loop.
        for action in deferred.actions { perform(action) }
        deferred.actions.removeAll(keepingCapacity: true)
        flush()
        resetTimer()
    }

    private func deliverWatchEvents() {
        for (target, watcher, event) in deferred.events {
            switch target {
            case .once(let cell): cell.fire(.success(event))
            case .persistent(let queue): if !queue.append(event) { drop(watcher) }
            }
        }
        deferred.events.removeAll(keepingCapacity: true)
        for (target, code) in deferred.endings {
            let reason =
                switch code {
                case .noWatcher: "the watch was removed"
                case .badArguments: "the path is too long for this server to restore the watch"
                default: code.explanation
                }
            let failure = WatchFailure(code: code, reason: reason)
            switch target {
            case .once(let cell): cell.fire(.failure(failure))
            case .persistent(let queue): queue.end(failure)
            }
        }
        deferred.endings.removeAll(keepingCapacity: true)
    }

    private func perform(_ action: SessionAction) {
        switch action {
        case .complete, .fire, .endWatch: break
        case .resolve(let attempt, let host): runtime.resolve(attempt, host, for: self)
        case .connect(let link, let address): runtime.connect(link, address: address, for: self)
        case .disconnect(let link):
            runtime.disconnect(link)
            state.withLock { $0.closed(link) }
        case .holdLapsed: endHolds(.lapsed)
        case .probe(let host): runtime.probe(host, for: self)
        case .check(let id, let host): runtime.check(id, host, for: self)
        case .kerberos(let link, let host, let token):
            kerberos?.step(token, link: link, host: host) { step in
                self.runtime.submit { self.handle { $0.stepped(link, step, now: self.runtime.turn) } }
            }
        case .changed(let status):
            guard case .over = status else { return }
            sessionOver()
        }
    }

    // MARK: Connecting

    package func isResolving(_ attempt: UInt32) -> Bool { state.withLock { $0.machine.isResolving(attempt) } }

    /// Handles a name lookup that found the given number of addresses.
    package func resolved(_ attempt: UInt32, addresses: Int) {
        handle { $0.resolved(attempt, addresses: addresses, now: self.runtime.turn) }
    }

    package func resolutionFailed(_ attempt: UInt32, reason: String) {
        handle { $0.resolutionFailed(attempt, reason: reason, now: self.runtime.turn) }
    }

    /// Warns that a lookup has failed, and that the session tries the addresses which the name had before.
    func usesEarlierAddresses(of host: HostAddress, after failure: Resolver.Failure) {
        let event = ClientEvent(.lookupFailed, server: host.description, reason: failure.message)
        reporter.dispatcher?.tell(event)
        reporter.warn(of: event, foundNoServer: false)
    }

    package func opened(_ link: UInt32, _ connection: any ClientConnection) {
        state.withLock { $0.opened(link, connection) }
        handle { $0.connected(link, now: self.runtime.turn) }
    }

    package func probed(_ host: HostAddress, hasQuorum: Bool) {
        handle { $0.probed(host, hasQuorum: hasQuorum, now: self.runtime.turn) }
    }

    package func checked(_ id: UInt32) { handle { $0.checked(id, now: self.runtime.turn) } }

    /// Whether the session is connected to a server that is not Conclave's, and may answer a heartbeat late.
    var lacksHeartbeats: Bool {
        state.withLock { [.connected, .reconnected].contains($0.machine.status) && !$0.machine.confirmsPings }
    }

    // MARK: Time

    func resetTimer() { runtime.wake(self, at: state.withLock { $0.machine.nextDeadline }) }

    package func timerFired() {
        state.withLock { state in
            state.tick(now: runtime.turn)
            collect(&state)
        }
        perform()
    }

    // MARK: The end of the session

    private func sessionOver() {
        runtime.stop()
        reporter.dispatcher?.finish()
        let observers = state.withLock { state in
            defer { state.observers = [:] }
            return state.observersInOrder
        }
        isOver.fire(())
        for observer in observers { observer.finish() }
        endHolds(.sessionOver(overError(attempted: "hold", path: nil)))
    }
}
