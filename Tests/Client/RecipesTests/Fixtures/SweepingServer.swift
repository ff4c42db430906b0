import ConclaveClient
import ConclaveCore
import ConclaveServer
import Foundation
import Recipes

/// A server that removes empty containers at once, with two clients.
struct SweepingServer {
    let connectString: String
    let client: ZooKeeperClient
    let other: ZooKeeperClient

    static func run(_ body: (SweepingServer) async throws -> Void) async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        var configuration = ServerConfiguration.temporary(dataDirectory: directory)
        configuration.containerCheckIntervalMilliseconds = 20
        configuration.forceSync = false
        let server = try await ZooKeeperServer.start(configuration)
        var failure: (any Error)?
        do {
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                try await withZooKeeperClient(connectedTo: server.connectString) { other in
                    try await body(SweepingServer(connectString: server.connectString, client: client, other: other))
                }
            }
        } catch {
            failure = error
        }
        await server.stop()
        if let failure { throw failure }
    }

    /// Waits until the server has removed all empty containers, by creating a deep chain of them and watching it go.
    func untilSwept() async throws {
        await client.cleaner.waitUntilIdle()
        try await DistributedLock(other, at: "/sweep/a/b/c/d").withLock { _ in }
        try await untilGone("/sweep")
    }

    func untilGone(_ path: String) async throws {
        while case (_?, let change) = try await client.watchExists(path) { _ = try await change.fired() }
    }
}
