import ConclaveClient
import ConclaveCore

/// Creates parents speculatively, in the same pipeline as the request that needs them, to save a round trip.
///
/// The first try creates only the parent, unless the session has used it recently. If the request fails with `noNode`,
/// the second try creates its ancestors too. After that, ``Parents`` creates them one by one and reports any error.
struct ParentCreator {
    /// How long a parent is assumed to exist after its last use. By default, servers delete empty containers once a
    /// minute.
    private static let memory = Duration.seconds(5)

    private let path: String
    private let client: ZooKeeperClient
    private let mode: CreateMode
    private let acl: [ACL]
    private let levels: Int
    private var misses: Int
    private var provided: Pending<ZooKeeperClient.CreatedNode>?

    /// - Parameters:
    ///   - levels: how many nodes, from `path` upwards, are usually missing together. The first try creates them all.
    ///   - isMissing: whether the parent is already known not to exist.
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
        // Cache the path before the reply arrives, so that concurrent tasks skip the create.
        if until != .distantFuture { known[path] = now.advanced(by: Self.memory) }
    }

    /// Checks the result of the speculative create. It is called after the reply to the request that needed the parent.
    mutating func found() {
        guard let provided else { return }
        // If the create was forbidden, do not try it again, because each refusal appears in the audit log.
        if let code = provided.refusal, code != .nodeExists, code != .noNode { known[path] = .distantFuture }
        self.provided = nil
    }

    /// Records that a read has just shown the parent to exist.
    func seen() {
        if known[path] != .distantFuture { known[path] = client.runtime.now.advanced(by: Self.memory) }
    }

    /// Records that the request failed because the parent is missing, and moves on to the next way of creating it.
    mutating func missed(_ attempt: Attempt) async throws(ZooKeeperError) {
        found()
        // If the servers have forbidden a speculative create, skip the second speculative try.
        misses += known[path] == .distantFuture && misses == 0 ? 2 : 1
        if misses > 1 { try await attempt.makeParents(path, mode) }
    }
}
