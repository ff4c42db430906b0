public import ConclaveClient
public import ConclaveCore

/// Keeps a copy of a node and everything below it up to date.
///
/// ```swift
/// let flags = SubtreeCache(client, at: "/flags")
/// try await flags.ready()
/// let dark = flags["/flags/ui/dark"]?.bytes
/// ```
///
/// - **Guarantee**: each node may be slightly old, but never goes back to an older version. A change arrives within one
///   round trip of the server's notification. Versions in between may be skipped, and different nodes may be from
///   different moments.
/// - **Staleness, session loss, closing and cancellation** work as in ``NodeCache``.
/// - **Watches**: the cache uses one persistent recursive watch, like ``ChildrenCache``. On servers older than 3.6, it
///   uses two one-shot watches for each node.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Limits**: a cache that exceeds its ``CacheLimits`` ends with `quotaExceeded`.
/// - **Source**: Curator's `TreeCache` and `CuratorCache`.
public final class SubtreeCache: Sendable {
    private let core: CacheCore
    private let task: Task<Void, Never>

    /// Starts caching a node, which need not exist, and everything below it.
    public init(_ client: any SessionSource, at path: String, limits: CacheLimits = CacheLimits()) {
        core = CacheCore(path: path, of: client)
        task = CacheDriver.start(client, core, .subtree, limits)
    }

    deinit { task.cancel() }

    /// The node at this path.
    public subscript(path: String) -> CachedNode? { core.node(at: path) }

    /// All nodes, in the order of their paths' UTF-8 bytes. Cost: O(n log n) after a change.
    public var nodes: [CachedNode] { core.nodes }

    /// How many nodes there are.
    public var count: Int { core.count }

    /// How up to date the content is.
    public var status: CacheStatus { core.status }

    /// Returns when all nodes have been read once.
    ///
    /// - Throws: `deadlineExceeded`, `cancelled`, or the error that ended the cache.
    public func ready(timeout: Duration? = nil) async throws(ZooKeeperError) {
        try await core.waitUntilFilled(timeout: timeout)
    }

    /// A sequence that yields the cache's current content, and then each change.
    ///
    /// For a slow reader, several changes of one node are merged into one, so the reader needs no more memory than the
    /// cache. A ``CacheChange/status(_:)`` is delivered after all changes that preceded it, so the first
    /// ``CacheStatus/current`` means that the initial content is complete. Loops are independent. The sequence ends
    /// when the iterating task is cancelled or the cache is closed, and throws when the session is over.
    public var changes: some AsyncSequence<CacheChange, ZooKeeperError> & Sendable { core.changes }

    /// Stops updating the cache. The cached content stays readable.
    public func close() async {
        task.cancel()
        await task.value
    }
}
