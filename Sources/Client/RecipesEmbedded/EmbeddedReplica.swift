import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem

/// Carries out a ``ReplicaPlan``: it runs the client and the local server around the application's body.
struct EmbeddedReplica {
    private let plan: ReplicaPlan
    private let events: EventDispatcher<ServerEvent>
    /// Where problems go if the application listens neither to the server nor to the client.
    private let log: WarningLog?

    init(_ plan: ReplicaPlan, onEvent: (@Sendable (ServerEvent) -> Void)?) {
        self.plan = plan
        let log = onEvent == nil && plan.client.instruments == nil ? WarningLog.standardError : nil
        self.log = log
        events = EventDispatcher { event in
            onEvent?(event)
            // The server's warnings are left out, because a healthy start has some, such as for a peer that is late.
            if event.level == .error { log?.write(.error, topic: event.kind, event.description) }
        }
    }

    /// Reports something about the replica's own settings or directory.
    private func tell(_ notice: ServerEvent) {
        events.tell(notice)
        log?.write(notice.level, topic: notice.message, notice.description)
    }

    func run(_ body: (EnsembleClient) async throws -> Void) async throws {
        for notice in plan.notices { tell(notice) }
        let server = plan.server.map { EmbeddedServer($0, members: plan.connectString, events: events) }
        var failure: (any Error)?
        do {
            let directory = try await DataDirectory.prepare(for: plan)
            if let warning = directory.warning { tell(ServerEvent(.warning, warning)) }
            var options = plan.client
            options.sessionFile = directory.sessionFile
            if let server { options.isLocalServerServing = { server.isServing } }
            // The client comes first, so that it frees a crashed predecessor's locks while the server loads its data.
            try await withEnsembleClient(connectingTo: plan.connectString, options: options) { client in
                try await server?.start(in: directory)
                try await body(client)
            }
        } catch {
            failure = error
        }
        // The server stops last, because the client may need its vote to release locks.
        await server?.stop()
        events.finish()
        await events.waitUntilDelivered()
        if let failure { throw failure }
    }
}
