import ConclaveCore
import ConclaveSession
import ConclaveSystem
import ConclaveTransport

/// The production runtime of one session, with the system's clocks, randomness, tasks and sockets.
package final class SystemRuntime: ClientRuntime {
    let loop: EventLoop
    private let resolver: FallbackResolver
    // SAFETY: This property is used only on the event loop.
    nonisolated(unsafe) private let state = LoopState()

    private final class LoopState {
        /// The addresses from the most recent name lookup.
        var addresses: [SocketAddress] = []
        var host = ""
        /// The hosts whose failed lookup has been reported, and that have not been resolved since.
        var unresolved: Set<HostAddress> = []
        var connector: (link: UInt32, connector: ConnectionAttempt)?
        var link: SocketLink?
        /// The address and host name of the most recent connection attempt.
        var present: (address: SocketAddress, host: String)?
        var prober: Prober?
        /// The responsiveness checks in progress, keyed by a local counter. It is `nil` once the session has ended.
        var checks: [Int: Prober]? = [:]
        var checkCount = 0
        var timer: TimerToken?
        var timerAt = Instant.distantFuture
    }

    init(loop: EventLoop, resolver: FallbackResolver = .shared) { (self.loop, self.resolver) = (loop, resolver) }

    /// Creates a runtime on the event loop that all clients in the process share.
    package convenience init() throws(ZooKeeperError) { self.init(loop: try ClientLoop.shared()) }

    /// Returns a new runtime for another session on the same event loop.
    package func sibling() -> SystemRuntime { SystemRuntime(loop: loop, resolver: resolver) }

    // MARK: On any thread

    package var now: Instant { SystemClock.now() }
    package var wallTime: WallTime { SystemClock.wallTime() }

    package func runtimeForClosing() -> (any ClientRuntime)? { sibling() }

    package func random() -> UInt64 {
        var random = SystemRandom()
        return random.next()
    }

    /// Returns 32 cryptographically random bytes. Secrets must not come from `random()`, which is predictable in a
    /// simulator.
    static func secret() -> [UInt8] { SystemRandom.bytes(32) }

    package func sleep(until moment: Instant) async throws(CancellationError) {
        guard !Task.isCancelled else { throw CancellationError() }
        let end = OneShot<Void>()
        let alarm = alarm(at: moment) { end.fire(()) }
        defer { alarm.cancel() }
        try await end.wait()
    }

    package func alarm(at moment: Instant, _ action: @escaping @Sendable () -> Void) -> Alarm {
        SystemAlarms.shared.set(at: moment, action)
    }

    package var executor: (any TaskExecutor)? { nil }

    package var warningLog: WarningLog? { .standardError }

    package func submit(_ work: @escaping @Sendable () -> Void) { loop.submit(work) }

    // MARK: On the loop

    package var turn: Instant { loop.now }

    package func resolve(_ attempt: UInt32, _ host: HostAddress, for driver: SessionDriver) {
        resolver.resolve(host: host.host, port: host.port, on: loop) { [self] answer in
            // The result of an outdated lookup must not replace the address list that is in use.
            guard driver.isResolving(attempt) else { return }
            if let failure = answer.failure {
                guard !answer.addresses.isEmpty else {
                    return driver.resolutionFailed(attempt, reason: failure.description)
                }
                if state.unresolved.insert(host).inserted { driver.usesEarlierAddresses(of: host, after: failure) }
            } else {
                state.unresolved.remove(host)
            }
            (state.addresses, state.host) = (answer.addresses, host.host)
            driver.resolved(attempt, addresses: answer.addresses.count)
        }
    }

    /// Looks up the other servers' names, so that the session can fail over even if the name service is down by then.
    private func refreshNames(of driver: SessionDriver) {
        for host in driver.hosts.prefix(Self.refreshedNames) {
            resolver.refresh(host: host.host, unlessAskedWithinMilliseconds: Self.nameRefreshMilliseconds)
        }
    }

    /// The limit on names that are looked up in advance, because each lookup needs a thread.
    private static let refreshedNames = 16
    private static let nameRefreshMilliseconds: Int64 = 10_000

    package func connect(_ link: UInt32, address: Int, for driver: SessionDriver) {
        // The timeout here is generous, because the session machine enforces its own, shorter deadline.
        let connector = ConnectionAttempt(
            on: loop, to: state.addresses[address], host: state.host, tls: driver.tls, timeoutMilliseconds: 60_000
        ) { [self] result in
            state.connector = nil
            switch result {
            case .open(let socket, let engine):
                open(link, SharedSocket(socket, tls: engine.map(SecureStream.init)), for: driver)
            case .failed(let reason): driver.lost(link, reason)
            }
        }
        state.connector = (link, connector)
        state.present = (state.addresses[address], state.host)
    }

    private func open(_ number: UInt32, _ socket: SharedSocket, for driver: SessionDriver) {
        let link = SocketLink(number, socket, runtime: self, driver: driver)
        do throws(SystemError) {
            link.token = try loop.watch(socket.socket.descriptor, for: .readable, handler: link)
        } catch {
            return driver.lost(number, error.description)
        }
        state.link = link
        driver.opened(number, socket)
        refreshNames(of: driver)
    }

    package func disconnect(_ number: UInt32) {
        if let (link, connector) = state.connector, link == number {
            connector.cancel()
            state.connector = nil
        }
        guard let link = state.link, link.number == number else { return }
        if let token = link.token { loop.remove(token) }
        link.token = nil
        state.link = nil
    }

    package func probe(_ host: HostAddress, for driver: SessionDriver) {
        resolver.resolve(host: host.host, port: host.port, on: loop) { [self] answer in
            guard let address = answer.addresses.first else { return driver.probed(host, hasQuorum: false) }
            state.prober?.cancel()
            state.prober = Prober(loop: loop, address: address, host: host.host, asking: .quorum(tls: driver.tls)) {
                outcome in
                self.state.prober = nil
                guard case .answered(let hasQuorum) = outcome else { return driver.probed(host, hasQuorum: false) }
                driver.probed(host, hasQuorum: hasQuorum)
            }
        }
    }

    package func check(_ id: UInt32, _ host: HostAddress?, for driver: SessionDriver) {
        guard let (present, name) = state.present else { return }
        guard let host else { return check(id, present, name, countsClose: true, for: driver) }
        resolver.resolve(host: host.host, port: host.port, on: loop) { [self] answer in
            // A name without addresses counts as a server that does not respond.
            for address in answer.addresses.filter({ $0 != present }).prefix(Self.checkedAddresses) {
                check(id, address, host.host, countsClose: false, for: driver)
            }
        }
    }

    private static let checkedAddresses = 4

    /// Probes one address, and notifies the driver if the server responds.
    ///
    /// - Parameter countsClose: whether closing the connection counts as a response. A close is ambiguous: it can come
    ///   from a proxy whose server is down, or from a running server that has too many connections. After a farewell, it
    ///   is the only response.
    private func check(
        _ id: UInt32, _ address: SocketAddress, _ host: String, countsClose: Bool, for driver: SessionDriver
    ) {
        guard state.checks != nil else { return }
        state.checkCount += 1
        let number = state.checkCount
        // A proxy that ends TLS answers a farewell for its hung server. Conclave's heartbeats still reveal that hang.
        let saysFarewell = driver.tls != nil && !driver.lacksHeartbeats
        let prober = Prober(
            loop: loop, address: address, host: host, asking: saysFarewell ? .farewell : .quorum(tls: driver.tls),
            timeoutMilliseconds: SessionMachine.checkMilliseconds
        ) { [self] outcome in
            state.checks?[number] = nil
            switch outcome {
            case .silent: break
            case .closed: if countsClose || saysFarewell { driver.checked(id) }
            case .answered: driver.checked(id)
            }
        }
        state.checks?[number] = prober
    }

    package func awaitWritable() {
        if let token = state.link?.token { loop.update(token, to: [.readable, .writable]) }
    }

    package func wake(_ driver: SessionDriver, at moment: Instant) {
        // Keep an earlier timer. Firing too early is harmless, because the driver then just sets the timer again.
        guard moment < state.timerAt else { return }
        if let timer = state.timer { loop.cancel(timer) }
        state.timerAt = moment
        state.timer = loop.schedule(at: moment) {
            self.state.timer = nil
            self.state.timerAt = .distantFuture
            driver.timerFired()
        }
    }

    package func stop() {
        if let timer = state.timer { loop.cancel(timer) }
        state.timer = nil
        state.prober?.cancel()
        state.prober = nil
        for check in (state.checks.take() ?? [:]).values { check.cancel() }
    }
}
