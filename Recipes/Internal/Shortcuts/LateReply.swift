import ConclaveClient
import ConclaveCore

/// Keeps the create request of a contender that gives up before the reply, so that the node can be deleted by the name
/// in the late reply. Otherwise each such contender would list the whole queue to find its node.
///
/// **Why this is safe.** A reply names the only node that its request has created. If no such reply comes, the node is
/// looked for by its id as usual.
struct LateReply: Sendable {
    let create: Pending<ZooKeeperClient.CreatedNode>

    /// Waits for the reply and deletes the node. Returns `false` if the caller must look for the node instead.
    func deleteNode(with client: ZooKeeperClient) async throws(ZooKeeperError) -> Bool {
        // The reason for a failed create does not matter, because the search covers every outcome.
        guard let node = try? await create.value() else { return false }
        try await client.deleteIfPresent(node.path)
        return true
    }
}
