import ConclaveClient
import ConclaveCore
import ConclaveServer
import Recipes
import VirtualTime

/// A server that removes empty containers at once, with two clients.
struct SweepingServer {
    let connectString: String
    let client: ZooKeeperClient
    let other: ZooKeeperClient

    static func run(_ body: (SweepingServer) async throws -> Void) async throws {
        try await TestServer.run(configure: { $0.containerCheckIntervalMilliseconds = 20 }) { server in
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                try await withZooKeeperClient(connectedTo: server.connectString) { other in
                    try await body(SweepingServer(connectString: server.connectString, client: client, other: other))
                }
            }
        }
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
