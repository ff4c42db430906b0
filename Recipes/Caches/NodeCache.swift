public import ConclaveClient
public import ConclaveCore

/// Keeps a copy of one node up to date.
///
/// ```swift
/// let motd = NodeCache(client, at: "/motd")
/// try await motd.ready(timeout: .seconds(5))
/// print(motd.node?.bytes ?? [], motd.status)
/// ```
///
/// - **Guarantee**: the copy may be slightly old, but never goes back to an older version. A change arrives within one
///   round trip of the server's notification. Values in between may be skipped.
/// - **Staleness**: ``status`` is ``CacheStatus/stale(since:)`` from when the client notices a lost connection until
///   the cache has read everything again. The cached values stay readable.
/// - **Session loss**: ``status`` becomes ``CacheStatus/ended(_:)``, and iterating over ``changes`` throws. The cached
///   values stay readable. With an `EnsembleClient`, the cache does not end, but is stale until it has been reloaded on
///   the next session.
/// - **Closing**: the cache stops on ``close()``, or when its last reference is released. **Cancellation** ends only
///   waits and iterations.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: Curator's `NodeCache`.
public final class NodeCache: Sendable {
    private let core: CacheCore
    private let task: Task<Void, Never>

    /// Starts caching a node, which need not exist.
    public init(_ client: any SessionSource, at path: String) {
        core = CacheCore(path: path, of: client)
        task = CacheDriver.start(client, core, .node, CacheLimits(), watchMode: .oneShot)
    }

    deinit { task.cancel() }

    /// The node as it was last read; `nil` if there was none, or before the first reading.
    public var node: CachedNode? { core.node(at: core.path) }

    /// How up to date the content is.
    public var status: CacheStatus { core.status }

    /// Waits until the first read of the node has completed.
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
