import ConclaveClient
import ConclaveCore
import VirtualTime

/// A session in a part of the tree of its own, gone afterwards.
func withClient(
    options: ZooKeeperClient.Options = .init(), _ body: (ZooKeeperClient, String) async throws -> Void
) async throws {
    let servers = LiveServer.servers + "/client-" + LiveServer.uniqueName()
    try await withZooKeeperClient(connectedTo: servers, options: options) { client in
        try await client.ensurePath("/")
        do {
            try await body(client, servers)
        } catch {
            try? await client.deleteSubtree("/")
            throw error
        }
        try await client.deleteSubtree("/")
    }
}
