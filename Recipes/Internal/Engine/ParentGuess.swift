import ConclaveClient
import ConclaveCore

/// Decides which parents are created in front of a request that needs them, before it is known whether they exist.
///
/// First the parent alone, unless the session has used it lately. If the request misses it, all ancestors. If it does again,
/// ``Parents`` makes them one by one, and tells what is in the way.
struct ParentGuess {
    /// Servers remove an empty container at their next check, once a minute by default.
    private static let memory = Duration.seconds(5)

    private let path: String
    private let client: ZooKeeperClient
    private let mode: CreateMode
    private let acl: [ACL]
    private let levels: Int
    private var misses: Int
    private var provided: Pending<CreatedNode>?

    /// - Parameters:
    ///   - levels: how many nodes, from this one upwards, come and go together.
    ///   - isMissing: whether it is known not to exist.
    init(
        _ path: String, of client: ZooKeeperClient, mode: CreateMode = .container, acl: [ACL], levels: Int = 1,
        isMissing: Bool = false
    ) {
        self.levels = levels
        misses = isMissing ? 1 : 0
        self.path = path
        self.client = client
        self.mode = mode
        self.acl = acl
    }

    private var known: KnownNodes.Table<Instant> { client.locals[KnownNodes.self].parents }

    var hasMissed: Bool { misses > 0 }

    mutating func provide(in pipeline: inout Pipeline) {
        if misses == 1 {
            Parents.provide(path, levels: RecipeLimits.providedParents.value, in: &pipeline, mode: mode, acl: acl)
        }
        let (known, now) = (known, client.runtime.now)
        let until = known[path]
        if misses == 0, until.map({ $0 <= now }) ?? true {
            provided = Parents.provide(path, levels: levels, in: &pipeline, mode: mode, acl: acl)
        }
        // Already, for the tasks that come before the answer.
        if until != .distantFuture { known[path] = now.advanced(by: Self.memory) }
    }

    /// The request has been answered.
    mutating func found() {
        guard let provided else { return }
        // Who may not create it does not ask again: each refusal would stand in the audit log.
        if let code = provided.refusal, code != .nodeExists, code != .noNode { known[path] = .distantFuture }
        self.provided = nil
    }

    /// A read has shown the parent.
    func seen() {
        if known[path] != .distantFuture { known[path] = client.runtime.now.advanced(by: Self.memory) }
    }

    /// The request has not found the parent.
    mutating func missed(_ attempt: Attempt) async throws(ZooKeeperError) {
        found()
        // What has been refused is not guessed again.
        misses += known[path] == .distantFuture && misses == 0 ? 2 : 1
        if misses > 1 { try await attempt.makeParents(path, mode) }
    }
}
