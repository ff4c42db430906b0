import ConclaveCore
import ConclaveServer
import ConclaveSystem

/// Manages the lifecycle of a server process: it reports the server's state to its supervisor and handles signals.
struct ServerRun: Sendable {
    private static let statusKinds: Set<ServerEvent.Kind> = [.looking, .leading, .following, .healing, .cannotHeal]

    private let context: ToolContext
    private let output: ServerOutput
    /// The output for reports to the `conclave quorum` that started this process, or `nil` if there is none.
    private let supervisor: Console?
    private let notifier: ServiceNotifier?
    private let notifierHasFailed = OneShot<Void>()

    init(_ context: ToolContext, _ output: ServerOutput) {
        self.context = context
        self.output = output
        supervisor = context.environment[ServerReport.variable] == nil ? nil : context.console
        let address = context.environment[ServiceNotifier.variable, default: ""]
        notifier = address.isEmpty ? nil : ServiceNotifier(address: address)
    }

    func start(_ loaded: LoadedConfiguration) async throws -> ZooKeeperServer {
        try loaded.checkStoredList()
        try loaded.storeID()
        var configuration = loaded.configuration
        configuration.onEvent = { event in
            output.record(event)
            if event.kind != .other { supervisor?.errorLine(ServerReport.event(event).line) }
            if Self.statusKinds.contains(event.kind) { notify("STATUS=\(event.message)") }
        }
        return try await ZooKeeperServer.start(configuration)
    }

    /// Serves until a signal stops the server, which counts as a successful exit.
    func serve(_ server: ZooKeeperServer, reloading reloader: Reloader?) async throws {
        let isReady = OneShot<Void>()
        let reloads = Task {
            try await isReady.wait()
            await reloader?.run(server, log: output.record, notify: notify)
        }
        defer { reloads.cancel() }
        let stop: @Sendable (Int32) -> Void = { _ in
            reloads.cancel()
            notify("STOPPING=1")
            Task { await server.stop() }
        }
        // The handler comes first, because a supervisor may send a signal as soon as it hears of the readiness.
        try await context.interrupts.handled(by: stop) {
            // Report readiness before there is a quorum. A supervisor that starts the servers one by one would
            // otherwise wait forever for the first.
            if !reloads.isCancelled { notify("READY=1") }
            isReady.fire(())
            let announcement = Task { await announce(server) }
            defer { announcement.cancel() }
            try await server.untilStopped()
        }
    }

    private func announce(_ server: ZooKeeperServer) async {
        await server.untilServing()
        guard server.isServing else { return }
        output.announce("serving clients on \(server.listeningAddress)")
        if let address = server.secureAddress { output.announce("serving clients with TLS on \(address)") }
        supervisor?.errorLine(ServerReport.ready(address: "\(server.listeningAddress)").line)
    }

    private func notify(_ state: String) {
        do { try notifier?.send(state) } catch {
            guard notifierHasFailed.fire(()) else { return }
            output.record(ServerEvent(.warning, "cannot notify systemd at \(ServiceNotifier.variable): \(error)"))
        }
    }
}
