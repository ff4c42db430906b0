import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveReplica
import ConclaveSystem
import ConclaveTransport

/// What a server keeps for those who watch it, and the HTTP ports at which they ask. Lives on the server's loop.
final class Monitor {
    /// Percentiles cover the last one to two of these.
    private static let windowMilliseconds: Int64 = 60_000
    private static let eventLimit = 100

    let startTime = SystemClock.wallTime()
    /// The counts from which percentiles begin.
    private(set) var earlier = ServerMetrics()
    /// Changes of this server's role, the oldest first.
    private(set) var events = RingBuffer<(time: WallTime, event: ServerEvent)>()

    // The driver owns this, and closes it before it ends.
    private unowned let driver: ServerDriver
    private var ports: [HTTPPort] = []
    private var admin: AdminPort?
    private var survey: RecipeSurvey?
    private var nextSurvey = Instant.start
    private var isClosed = false

    init(_ driver: ServerDriver) { self.driver = driver }

    func start(_ doors: HTTPDoors) throws(SystemError) {
        moveWindow()
        if let door = doors.metrics {
            try open(door) { [unowned self] request, connection throws(HTTPError) in
                guard request.path == "/metrics" else { throw HTTPError(404, "this port has only /metrics") }
                connection.respond(try exposition(request))
            }
            announce("metrics", door, "/metrics")
        }
        guard let door = doors.admin else { return }
        let admin = try AdminPort(driver)
        self.admin = admin
        try open(door, admin.handle)
        announce("admin commands", door, driver.configuration.http.commandPath)
        if driver.configuration.http.console != .off { announce("console", door, ConsolePage.path) }
    }

    func close() {
        isClosed = true
        for port in ports { port.close() }
        admin?.close()
    }

    func closeRevoked() {
        for connection in ports.flatMap(\.connections) where connection.isOpen {
            guard let error = driver.security.gatekeeper.revocation(of: connection.tls) else { continue }
            driver.refused(AccessRefusal(at: .admin, address: connection.peer?.javaHost ?? "local", error.description))
            connection.close()
        }
    }

    func heard(_ event: ServerEvent) {
        guard [.looking, .leading, .following, .roleLost].contains(event.kind) else { return }
        if events.count == Self.eventLimit { _ = events.popFirst() }
        events.append((driver.moment.wall, event))
    }

    func exposition(_ request: HTTPRequest) throws(HTTPError) -> HTTPResponse {
        try request.require("GET")
        let text = driver.metrics().exposition(of: Set(request.texts(of: "name[]")))
        return HTTPResponse(type: "text/plain; version=0.0.4; charset=utf-8", body: Array(text.utf8))
    }

    /// The last whole survey; `nil` before the first has ended. Begins the next one, which in a small tree ends at once.
    func recipes() -> RecipeSurvey? {
        let begun = driver.loop.now
        guard begun >= nextSurvey else { return survey }
        nextSurvey = .distantFuture
        var next = RecipeSurvey()
        repeating(everyMilliseconds: 1) { [unowned self] in
            // A tree that is being replaced is not whole.
            let isServing = driver.replica.server.role != .none
            if isServing, !next.advance(in: driver.replica.server.tree, at: driver.moment.wall) { return false }
            survey = isServing ? next : nil
            nextSurvey = begun.advanced(byMilliseconds: 10 * driver.loop.now.milliseconds(since: begun))
            return true
        }
        return survey
    }

    /// Takes a step now, and again after each pause until it returns true or the server ends.
    func repeating(everyMilliseconds pause: Int64, _ step: @escaping () -> Bool) {
        guard !isClosed, !step() else { return }
        driver.loop.schedule(at: SystemClock.now().advanced(byMilliseconds: pause)) { [weak self] in
            self?.repeating(everyMilliseconds: pause, step)
        }
    }

    private func moveWindow() {
        var last = ServerMetrics()
        repeating(everyMilliseconds: Self.windowMilliseconds) { [unowned self] in
            (earlier, last) = (last, driver.replica.server.metrics)
            return false
        }
    }

    private func open(_ door: HTTPDoor, _ handler: @escaping HTTPPort.Handler) throws(SystemError) {
        let settings = driver.configuration.http
        var names = TLSKeys.list(settings.hosts) + [HostFacts.current.hostName]
        names += [settings.adminAddress, settings.metricsAddress].compactMap(\.self)
        names += driver.configuration.ensemble?.me?.addresses.map(\.host) ?? []
        ports.append(
            try HTTPPort(
                door, loop: driver.loop, idleMilliseconds: settings.idleMilliseconds,
                origins: OriginRules(names: names),
                admission: { [unowned driver] in driver.admit($0, at: .admin, from: $1?.javaHost ?? "local") },
                handler: handler))
    }

    private func announce(_ what: String, _ door: HTTPDoor, _ path: String) {
        guard let bound = door.sockets.first?.localAddress else { return }
        let address = bound.isAny ? SocketAddress.loopback(port: bound.port) : bound
        driver.note(.info, "\(what) at \(door.allowsPlain ? "http" : "https")://\(address)\(path)")
    }
}
