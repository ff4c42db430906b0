import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// The entry point of this module, which answers four-letter words and serves the HTTP ports. Use it only on the
/// server's event loop.
package final class Monitor {
    private let context: AdminContext
    private let metrics: MetricsCollector
    private let ensemble: EnsembleView
    private var ports: [HTTPPort] = []
    private var worker: AdminWorker?

    /// - Parameter host: The server. It is not retained, and must call ``close()`` before it is deallocated.
    package init(_ host: any AdminHost, on loop: EventLoop, _ configuration: AdminConfiguration) {
        context = AdminContext(host, loop, configuration)
        metrics = MetricsCollector(context)
        ensemble = EnsembleView(context, metrics)
    }

    package func start(admin: HTTPListener?, metrics exporter: HTTPListener?) throws(SystemError) {
        metrics.start()
        let health = HealthHandler(context: context)
        if let exporter {
            try open(exporter) { [metrics] request, connection throws(HTTPError) in
                if let response = try health.response(to: request) { return connection.respond(response) }
                guard request.path == "/metrics" else {
                    throw HTTPError(404, "this port has only /metrics, /livez and /readyz")
                }
                try metrics.expose(request, connection)
            }
            announce("metrics", exporter, "/metrics")
        }
        guard let admin else { return }
        let worker = try AdminWorker(loop: context.loop)
        self.worker = worker
        ensemble.start()
        let (commands, console) = (CommandHandler(context, worker, metrics), ConsoleHandler(context, metrics, ensemble))
        try open(admin) { [metrics] request, connection throws(HTTPError) in
            if request.isForConsole { return try console.handle(request, connection) }
            if request.path == "/metrics" { return try metrics.expose(request, connection) }
            if let response = try health.response(to: request) { return connection.respond(response) }
            try commands.handle(request, connection)
        }
        announce("admin commands", admin, context.configuration.http.commandPath)
        if context.configuration.http.console != .off { announce("console", admin, ConsolePage.path) }
    }

    /// Applies new settings. Ports that are already open are not reopened or closed.
    package func reload(_ configuration: AdminConfiguration) { context.configuration = configuration }

    package func close() {
        context.close()
        for port in ports { port.close() }
        worker?.close()
    }

    /// Closes every HTTP connection for whose TLS session `revocation` returns an error.
    package func closeRevoked(by revocation: (TLSEngine?) -> SecurityError?) {
        for connection in ports.flatMap(\.connections) where connection.isOpen {
            guard let error = revocation(connection.tls) else { continue }
            let address = connection.peer?.javaHost ?? "local"
            context.host.record(.refused(AccessRefusal(at: .admin, address: address, error.description)))
            connection.close()
        }
    }

    /// Records changes of the server's role, which the console displays.
    package func heard(_ event: ServerEvent) { ensemble.heard(event) }

    package func answer(word: String, then send: @escaping (String) -> Void) {
        WordCommands.answer(word, context, metrics, then: send)
    }

    private func open(_ listener: HTTPListener, _ handler: @escaping HTTPPort.Handler) throws(SystemError) {
        let configuration = context.configuration
        ports.append(
            try HTTPPort(
                listener, loop: context.loop, idleMilliseconds: configuration.http.idleMilliseconds,
                reservedDescriptors: configuration.reservedDescriptors, scarcity: configuration.scarcity,
                origins: OriginRules(names: configuration.hostNames + [HostFacts.current.hostName]),
                admission: { [context] in context.host.admitCaller($0, from: $1?.javaHost ?? "local") },
                handler: handler))
    }

    private func announce(_ what: String, _ listener: HTTPListener, _ path: String) {
        guard let bound = listener.sockets.first?.localAddress else { return }
        let address = bound.isAny ? SocketAddress.loopback(port: bound.port) : bound
        context.host.record(.logged(.info, "\(what) at \(listener.allowsPlain ? "http" : "https")://\(address)\(path)"))
    }
}
