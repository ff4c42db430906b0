import ConclaveClient
import ConclaveCore

/// Detects whether a queue's node may have been deleted and recreated since it was read.
///
/// The node may be a container that another recipe has created. The server removes an empty container, and the
/// recreated node numbers its children from zero. Whatever was cached from the old node is then wrong. A
/// ``QueueStamp`` protects the transactions that are already on their way.
struct QueueIncarnation: Sendable {
    /// The zxid that created the queue's node; `nil` if the node did not exist.
    let created: Zxid?
    private let watch: Watch
    /// Detects reconnections, after which requests can overtake the watch's event.
    private let connection: ConnectionMonitor

    /// A request that reads the node's `Stat` and sets a watch on it. The server executes it before every request that
    /// is sent later, so the watch fires if the node that those requests have read is deleted.
    struct Request {
        private let connection: ConnectionMonitor
        private let answer: Pending<(stat: Stat?, change: Watch)>

        /// Sends the request without waiting for its answer.
        init(at path: String, _ client: ZooKeeperClient) async {
            connection = ConnectionMonitor(of: client)
            var pipeline = Pipeline(client)
            answer = pipeline.watchExistsShared(path)
            await pipeline.send(.soon)
        }

        func value() async throws(ZooKeeperError) -> QueueIncarnation {
            let (stat, watch) = try await answer.value()
            return QueueIncarnation(created: stat?.czxid, watch: watch, connection: connection)
        }
    }

    /// Whether the node is still known to be the same: the watch has not fired and the connection has not been lost.
    var isCurrent: Bool { watch.event == nil && connection.isUnbroken }

    /// Returns whether the candidate was created under the current queue node, so that its name cannot have been
    /// reused.
    func contains(_ candidate: QueueCandidate) -> Bool {
        isCurrent && created.map { $0 <= candidate.created } == true
    }
}
