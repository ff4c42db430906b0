import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem

/// Carries out a ``ReplicaPlan``: it runs the client and the local server around the application's body.
struct EmbeddedReplica {
    private let plan: ReplicaPlan
    private let predecessorLimit: Duration
    private let log: ReplicaLog
    private let login = ClientLogin()

    init(_ plan: ReplicaPlan, options: EmbeddedEnsembleOptions) {
        self.plan = plan
        predecessorLimit = options.predecessorLimit
        log = ReplicaLog(onEvent: options.onEvent, hasInstruments: plan.client.instruments != nil)
    }

    func run(_ body: (EnsembleClient) async throws -> Void) async throws {
        for notice in plan.notices { log.tell(notice) }
        let server = EmbeddedServer(plan, log: log)
        var failure: (any Error)?
        do {
            var wait = PredecessorWait(limit: predecessorLimit, log: log)
            let directory = try await DataDirectory.prepare(for: plan, waiting: &wait)
            if let warning = directory.warning { log.tell(ServerEvent(.warning, warning)) }
            let options = clientOptions(in: directory, beside: server)
            // The client comes first, so that it frees a crashed predecessor's locks while the server loads its data.
            try await withEnsembleClient(connectingTo: plan.connectString, options: options) { client in
                try await server.start(in: directory, waiting: wait)
                try await withLogin(of: client, beside: server) { try await body(client) }
            }
        } catch {
            failure = error
        }
        // The server stops last, because the client may need its vote to release locks.
        await server.stop()
        await log.finish()
        if let failure { throw failure }
    }

    private func clientOptions(in directory: DataDirectory, beside server: EmbeddedServer) -> ZooKeeperClient.Options {
        var options = plan.client
        options.sessionFile = directory.sessionFile
        // A call that threw would usually end the body, and with it the server that the other members are waiting for.
        options.awaitsFirstQuorum = options.connectTimeout == ZooKeeperClient.Options().connectTimeout
        let warn: ReplicaHooks.Warn = { [log] in log.tell(ServerEvent($0, $1, $2 ? .authenticationFailed : .other)) }
        options.replica = ReplicaHooks(
            isReady: { [login] in login.isAccepted && server.isReady },
            loginEnded: { [login] in login.isAccepted = $0 }, warn: log.hasListener ? warn : nil)
        return options
    }

    /// Runs `body`, and meanwhile logs the client in and explains why that takes long.
    private func withLogin(
        of client: EnsembleClient, beside server: EmbeddedServer, _ body: () async throws -> Void
    ) async throws {
        let retries = Task.detached { [login] in await login.retryUntilCancelled(client) }
        let reminders = Task.detached { [login, log] in
            await remindUntilCancelled {
                // A server that does not serve gives a more precise reason.
                if server.isReady, let event = login.explanation(client) { log.tell(event) }
            }
        }
        defer { for task in [retries, reminders] { task.cancel() } }
        try await body()
    }
}
