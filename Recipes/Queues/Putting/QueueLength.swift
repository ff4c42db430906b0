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
    /// The number of marks; `nil` if it was not asked for, or if the client may not read them or `_limit`.
    let marks: Int?

    /// The number of waiting, claimed and paused items.
    var count: Int { max(0, Int(queue?.numChildren ?? 0) - (hasPin ? 1 : 0)) + paused }

    /// Reads all nodes with one request, so that an item that is being paused or resumed counts exactly once.
    init(of nodes: QueueNodes, _ client: ZooKeeperClient, countsMarks: Bool = false) async throws(ZooKeeperError) {
        let pin = NodePath.text(of: LastingNode.pinName, below: nodes.items)
        let paths = [nodes.limit, nodes.items, nodes.paused, pin]
        var stats: [Stat?] = []
        let results = try await client.read((paths + (countsMarks ? [nodes.marks] : [])).map { .data($0) })
        if countsMarks, case .data = results[0], case .data(let node) = results[paths.count] {
            marks = Int(node.stat.numChildren)
        } else {
            marks = nil
        }
        for (path, result) in zip(paths, results) {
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
