import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem

/// Carries out a ``ReplicaPlan``: it runs the client and the local server around the application's body.
struct EmbeddedReplica {
    static let sessionFileName = "conclave.session"

    private let plan: ReplicaPlan
    private let events: EventDispatcher<ServerEvent>

    init(_ plan: ReplicaPlan, onEvent: (@Sendable (ServerEvent) -> Void)?) {
        self.plan = plan
        events = EventDispatcher(onEvent ?? { _ in })
    }

    func run(_ body: (EnsembleClient) async throws -> Void) async throws {
        for notice in plan.notices { events.tell(notice) }
        let server = plan.server.map { EmbeddedServer($0, members: plan.connectString, events: events) }
        var failure: (any Error)?
        do {
            var options = plan.client
            if options.sessionFile == nil { options.sessionFile = try defaultSessionFile() }
            if let server { options.isLocalServerServing = { server.isServing } }
            // The client comes first, so that it frees a crashed predecessor's locks while the server loads its data.
            try await withEnsembleClient(connectingTo: plan.connectString, options: options) { client in
                try await server?.start()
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

    /// Creates the data directory and returns the path of the session file in it. Returns `nil` if that file cannot be
    /// used, because a failed disk must not stop the client.
    private func defaultSessionFile() throws(ZooKeeperError) -> String? {
        let path = plan.dataDirectory + "/" + Self.sessionFileName
        do {
            var disk = FileDisk(createsPrivateFolders: true)
            if plan.server?.createsDirectories != false { try disk.createDirectory(plan.dataDirectory) }
            try LockedFile(path).close()
            try SessionFile(path, servers: plan.connectString).release()
            return path
        } catch LockedFile.Failure.inUse {
            throw ZooKeeperError(
                .storageFailure, path: plan.dataDirectory,
                message: "another replica is using this data directory; give each replica its own")
        } catch {
            let consequence = "after a crash, this replica's locks will be freed only when its session expires"
            events.tell(ServerEvent(.warning, "cannot use \(path) (\(error)); \(consequence)"))
            return nil
        }
    }
}
