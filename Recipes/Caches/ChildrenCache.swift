public import ConclaveClient
public import ConclaveCore

/// Keeps a copy of a node's children and their values up to date.
///
/// ```swift
/// let workers = ChildrenCache(client, at: "/workers")
/// try await workers.ready()
/// for try await change in workers.changes { rebalance(over: workers.nodes) }
/// ```
///
/// - **Guarantee**: each child may be slightly old, but never goes back to an older version. A change arrives within
///   one round trip of the server's notification. Versions in between may be skipped, and different children may be
///   from different moments.
/// - **Staleness, session loss, closing and cancellation** work as in ``NodeCache``.
/// - **Watches**: the cache uses one persistent recursive watch. On servers older than 3.6, it uses a one-shot watch
///   for each child and another for the list of children. Do not arm one-shot watches at the same path with the same
///   client: Apache 3.8 then forgets the persistent one (ZOOKEEPER-4466).
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Limits**: a cache that exceeds its ``CacheLimits`` ends with `quotaExceeded`.
/// - **Source**: Curator's `PathChildrenCache`.
public final class ChildrenCache: Sendable {
    let core: CacheCore
    private let task: Task<Void, Never>

    /// Starts caching the children of a node, which need not exist.
    public init(_ client: any SessionSource, at path: String, limits: CacheLimits = CacheLimits()) {
        core = CacheCore(path: path, of: client)
        task = CacheDriver.start(client, core, .children, limits)
    }

    deinit { task.cancel() }

    /// The child of this name.
    public subscript(name: String) -> CachedNode? { core.node(at: NodePath.text(of: name, below: core.path)) }

    /// All children, in the order of their names' UTF-8 bytes. Cost: O(n log n) after a change.
    public var nodes: [CachedNode] { core.nodes }

    /// How many children there are.
    public var count: Int { core.count }

    /// How up to date the content is.
    public var status: CacheStatus { core.status }

    /// Returns when all children have been read once.
    ///
    /// - Throws: `deadlineExceeded`, `cancelled`, or the error that ended the cache.
    public func ready(timeout: Duration? = nil) async throws(ZooKeeperError) {
        try await core.waitUntilFilled(timeout: timeout)
    }

    /// A sequence that yields the cache's current content, and then each change; see ``SubtreeCache/changes``.
    public var changes: some AsyncSequence<CacheChange, ZooKeeperError> & Sendable { core.changes }

    /// Stops updating the cache. The cached content stays readable.
    public func close() async {
        task.cancel()
        await task.value
    }
}
