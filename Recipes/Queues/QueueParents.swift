import ConclaveClient
import ConclaveCore

/// The parents that a transaction of a queue creates nodes below: a ``ParentGuess`` for each one that may be missing.
struct QueueParents {
    private let client: ZooKeeperClient
    private let acl: [ACL]
    private var guesses: [(path: String, guess: ParentGuess)] = []

    /// Marks and claims lie in containers, which come and go. The queue's own node stays.
    ///
    /// - Parameter areMissing: whether the queue was found not to exist.
    init(
        for operations: [WriteOperation], _ nodes: QueueNodes, of client: ZooKeeperClient, acl: [ACL], areMissing: Bool
    ) {
        self.client = client
        self.acl = acl
        for case .create(let path, _, .ephemeral, _) in operations {
            guard let parent = NodePath(path).parent?.text, !guesses.contains(where: { $0.path == parent }) else {
                continue
            }
            guesses.append((parent, ParentGuess(parent, of: client, acl: acl, levels: 2, isMissing: areMissing)))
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

    /// The transaction has not found this parent.
    mutating func missed(_ path: String, isNumbered: Bool, _ attempt: Attempt) async throws(ZooKeeperError) {
        guard let place = guesses.firstIndex(where: { $0.path.isSameNode(as: path) }) else {
            return add(path, isNumbered: isNumbered)
        }
        try await guesses[place].guess.missed(attempt)
    }

    /// Persistent where nodes are numbered: an empty container would be removed, and numbers would start anew.
    private mutating func add(_ path: String, isNumbered: Bool) {
        let mode: CreateMode = isNumbered ? .persistent : .container
        guesses.append((path, ParentGuess(path, of: client, mode: mode, acl: acl, isMissing: true)))
    }
}
