import ConclaveClient
import ConclaveCore

/// An item that must not be delivered yet, and that this session will release.
struct PausedItem: Sendable {
    let nodes: QueueNodes
    let name: QueueItemName
    /// The version of the item's node.
    let version: Int32
    /// The id in the claim with which this session keeps other clients from the item. It is `nil` if the session only
    /// leaves the item out of its own searches, for example because it has no room for another claim.
    let claim: AttemptID?

    /// The length of the claim's path on the servers.
    func claimBytes(of client: ZooKeeperClient) -> Int {
        claim == nil ? 0 : client.chroot.utf8.count + nodes.claim(name).utf8.count
    }

    /// Returns whether the item still exists, and has not been delivered since.
    func isUnchanged(_ client: ZooKeeperClient) async throws(ZooKeeperError) -> Bool {
        try await client.exists(nodes.item(name))?.version == version
    }

    /// Deletes the records and the claims of the items. It may be repeated after any failure.
    static func release(_ items: [PausedItem], with client: ZooKeeperClient) async throws(ZooKeeperError) {
        // A claim whose reply was lost may not be visible yet.
        try await client.sync()
        for start in stride(from: 0, to: items.count, by: RecipeLimits.readBatch.value) {
            let batch = items[start...].prefix(RecipeLimits.readBatch.value)
            let claims = try await client.dataOfMany(batch.map { $0.nodes.claim($0.name) })
            var pipeline = Pipeline(client)
            let answers = zip(batch, claims).flatMap { $0.release(claimedBy: $1, of: client, in: &pipeline) }
            await pipeline.send()
            for answer in answers {
                do throws(ZooKeeperError) {
                    _ = try await answer.value()
                } catch let error where error.code == .noNode || error.code == .badVersion {
                    // The item has no record, or another client has had the item since.
                }
            }
        }
    }

    private func release(
        claimedBy node: NodeData?, of client: ZooKeeperClient, in pipeline: inout Pipeline
    ) -> [Pending<[OperationResult]>] {
        let record = nodes.pause(name)
        guard let claim else {
            return node == nil
                ? [pipeline.transaction([.check(nodes.item(name), version: version), .delete(record)])] : []
        }
        guard let node, node.stat.ephemeralOwner == client.sessionID, node.bytes.starts(with: claim.text.utf8) else {
            return []
        }
        return [pipeline.delete(record), pipeline.delete(nodes.claim(name))]
    }
}
