import ConclaveClient
import ConclaveCore

/// The number of a queue's items at one moment.
struct QueueLength: Sendable {
    /// The `Stat` of the queue's node; `nil` if the node does not exist.
    let queue: Stat?
    /// Whether one of the node's children is not an item; see ``LastingNode``.
    let hasPin: Bool
    let paused: Int
    /// The version of the node `_limit`; see ``QueueRoom``.
    let limitVersion: Int32?

    /// The number of waiting, claimed and paused items.
    var count: Int { max(0, Int(queue?.numChildren ?? 0) - (hasPin ? 1 : 0)) + paused }

    /// Reads all nodes with one request, so that an item that is being paused or resumed counts exactly once.
    init(of nodes: QueueNodes, _ client: ZooKeeperClient) async throws(ZooKeeperError) {
        let pin = NodePath.text(of: LastingNode.pinName, below: nodes.items)
        let paths = [nodes.limit, nodes.items, nodes.paused, pin]
        var stats: [Stat?] = []
        for (path, result) in zip(paths, try await client.read(paths.map { .data($0) })) {
            switch result {
            case .data(let node): stats.append(node.stat)
            // Some servers give the `Stat` of a node even to a client that may not read it.
            case .failed(let error) where error.code != .noNode: stats.append(try await client.exists(path))
            case .failed, .children: stats.append(nil)
            }
        }
        (limitVersion, queue, hasPin) = (stats[0]?.version, stats[1], stats[3] != nil)
        paused = Int(stats[2]?.numChildren ?? 0)
    }
}
