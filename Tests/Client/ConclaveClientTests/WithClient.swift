import ConclaveClient
import ConclaveCore
import VirtualTime

/// Runs a body with a session that has a chroot of its own, and deletes that subtree afterwards.
///
/// The default session is long, because a server under the thread sanitizer needs seconds for one large transaction.
func withClient(
    options: ZooKeeperClient.Options = .init(sessionTimeout: .seconds(40)),
    _ body: (ZooKeeperClient, String) async throws -> Void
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
