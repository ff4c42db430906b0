import ConclaveClient
import ConclaveCore

/// The node of a queue for as long as it is certainly the same one.
///
/// The node may be a container that another recipe has made. The server removes that whenever it is empty, and the next one
/// numbers its children from zero. A transaction names an item by name and version only, so what was read ahead of the old
/// node would take the place of a new item.
struct QueueIncarnation: Sendable {
    /// The transaction that made the node; `nil` if there was none.
    private let created: Zxid?
    private let watch: Watch
    /// After a reconnection requests can overtake what the watch has to tell.
    private let connection: ConnectionWitness

    /// Looks at the node; one request.
    init(at path: String, _ client: ZooKeeperClient) async throws(ZooKeeperError) {
        connection = ConnectionWitness(of: client)
        let (stat, watch) = try await OptionalWatches(of: client).watchExists(path)
        created = stat?.czxid
        self.watch = watch
    }

    /// Whether nothing is known to have happened to the node.
    var isCurrent: Bool { watch.event == nil && connection.isUnbroken }

    /// Whether no other item can have had this one's name since it was read.
    func contains(_ candidate: QueueCandidate) -> Bool {
        isCurrent && created.map { $0 <= candidate.created } == true
    }
}
