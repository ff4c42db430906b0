import ConclaveClient
import ConclaveCore

/// Creates the parents that a queue transaction needs. Each parent that may be missing has a ``ParentCreator``, which
/// creates it speculatively in the same round trip.
struct QueueParents {
    private let client: ZooKeeperClient
    private let acl: [ACL]
    private var guesses: [(path: String, guess: ParentCreator)] = []

    /// Prepares the parents of marks, claims and due times, which are containers and may have been removed. The queue's
    /// own node is persistent, so it is created only if it is known to be missing.
    ///
    /// - Parameter areMissing: whether the queue was found not to exist.
    init(
        for operations: [WriteOperation], _ nodes: QueueNodes, of client: ZooKeeperClient, acl: [ACL], areMissing: Bool
    ) {
        self.client = client
        self.acl = acl
        for case .create(let path, _, let mode, _) in operations {
            guard mode == .ephemeral || mode == .persistent && path.hasPrefix(nodes.due),
                let parent = NodePath(path).parent?.text, !guesses.contains(where: { $0.path == parent })
            else { continue }
            guesses.append((parent, ParentCreator(parent, of: client, acl: acl, levels: 2, isMissing: areMissing)))
        }
        if areMissing { add(nodes.items, isNumbered: true) }
    }

    var isEmpty: Bool { guesses.isEmpty }

    mutating func provide(in pipeline: inout Pipeline) {
        for place in guesses.indices { guesses[place].guess.provide(in: &pipeline) }
    }

    mutating func found() {
        for place in guesses.indices { guesses[place].guess.found() }
    }

    /// Handles a transaction that failed because the parent at `path` is missing, so that the retry finds that parent.
    mutating func missed(_ path: String, isNumbered: Bool, _ attempt: Attempt) async throws(ZooKeeperError) {
        guard let place = guesses.firstIndex(where: { $0.path.isSameNode(as: path) }) else {
            return add(path, isNumbered: isNumbered)
        }
        try await guesses[place].guess.missed(attempt)
    }

    /// Schedules the creation of a missing parent. A parent of sequential nodes is persistent, because an empty
    /// container would be removed and its sequence numbers would restart.
    private mutating func add(_ path: String, isNumbered: Bool) {
        let mode: CreateMode = isNumbered ? .persistent : .container
        guesses.append((path, ParentCreator(path, of: client, mode: mode, acl: acl, isMissing: true)))
    }
}
