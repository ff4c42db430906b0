public import ConclaveClient
public import ConclaveCore
import RecipeLayouts

// SAFETY: The class adds no stored property.
/// A first-in, first-out queue that several processes share.
///
/// ```swift
/// let jobs = DistributedQueue<Job>(client, at: "/queues/jobs", limit: 10_000)
/// try await jobs.put(job)
/// try await jobs.consume { delivery in try await run(delivery.item) }      // at least once
/// let next = try await jobs.take(timeout: .seconds(5))                     // once, or lost with this process
/// ```
///
/// The object caches the items that it has read ahead, so create one for each path and reuse it.
///
/// - **Guarantee**: after `put` has returned, the item is in the queue exactly once, even if connections were lost
///   meanwhile. `take` hands each item to one caller only. `consume` and `receive` deliver an item until a consumer
///   finishes it: at least once, and to one consumer at a time as long as that consumer's session lives.
/// - **Order**: a single client takes items in the order in which they were put. When clients compete for the same
///   item, they reduce conflicts by choosing at random among up to 512 items at the front of the queue, so an item may
///   be overtaken, usually by fewer than 512 others.
/// - **Layout**: `<path>/qn-<n>`, or Curator's or kazoo's names; items of all three layouts can be taken.
///   `<path>-state` holds the claims, the paused items and the waiting clients, and `<path>-dead` the dead letters.
/// - **Cancellation** and deadlines end a wait, even without a connection. If a transaction has been sent, the call
///   waits at most a second for the reply. If the interrupted call may have removed items, the client puts them back at
///   the end of the queue, so that they are not lost.
/// - **Non-blocking calls** (the `try` methods, and a timeout of zero) throw `connectionLoss` while there is no
///   connection.
/// - **Session loss**: calls throw, and claimed items become free. A put or take in flight has an unknown outcome. With
///   an `EnsembleClient`, all other waiting calls continue on the next session.
/// - **No herd effect**: waiters form a line, and a new item or a free slot wakes only one of them.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Limits**: a path accepts 2³¹ − 10⁶ items over its lifetime. Each pause uses up one of them. An item must be a
///   little smaller than the server's frame limit.
/// - **Source**: the queue recipe of ZooKeeper's documentation; claims are those of Curator's `lockPath`.
public final class DistributedQueue<Item: Sendable>: SharedQueue<Item>, @unchecked Sendable {
    /// Creates a handle for the queue at a path. The queue's node is created on first use.
    ///
    /// - Parameters:
    ///   - client: the session that puts and takes.
    ///   - path: the parent of the items. It must not be the root or be used for anything else.
    ///   - limit: the maximum number of items, including claimed and paused items; `nil` for no limit.
    ///   - deliveries: how often an item is handed out before it goes to the ``SharedQueue/deadLetters``; `nil` for no
    ///     limit.
    ///   - layout: how this client names the items that it puts.
    ///   - identity: the name under which other clients see this consumer. The default is the host name and the process
    ///     id.
    ///   - acl: the access control list of new nodes.
    public init(
        _ client: any SessionSource, at path: String, limit: Int? = nil, deliveries: Int? = 10,
        layout: QueueLayout = .zooKeeper, identity: String? = nil, acl: [ACL] = .clientDefault
    ) where Item: Codable {
        super.init(
            client,
            QueueSettings(
                at: path, .arrival, layout, limit: limit, deliveries: deliveries, identity: identity, acl: acl, client),
            .codableItem)
    }

    /// Does the same for a type that is not `Codable`, and has its own conversions instead.
    @_disfavoredOverload
    public init(
        _ client: any SessionSource, at path: String, limit: Int? = nil, deliveries: Int? = 10,
        layout: QueueLayout = .zooKeeper, identity: String? = nil, acl: [ACL] = .clientDefault
    ) where Item: QueueItem {
        super.init(
            client,
            QueueSettings(
                at: path, .arrival, layout, limit: limit, deliveries: deliveries, identity: identity, acl: acl, client),
            .item)
    }

    /// Appends an item. Waits while the queue is full.
    ///
    /// - Throws: `deadlineExceeded` if there was no room in time, `cancelled`, `sequenceExhausted`, `badArguments` for
    ///   an item that is too large, or the error from encoding the item or from a request. After `cancelled`,
    ///   `operationTimeout` or the end of the session, the item may be in the queue all the same.
    public func put(_ item: Item, timeout: Duration? = nil) async throws {
        try await sessions.put([item], at: .atTheEnd, timeout: timeout)
    }

    /// Appends items in order, in atomic batches of up to a hundred.
    public func put(contentsOf items: [Item], timeout: Duration? = nil) async throws {
        try await sessions.put(items, at: .atTheEnd, timeout: timeout)
    }

    /// Puts an item unless the queue is full, and returns whether the item was put.
    public func tryPut(_ item: Item) async throws -> Bool {
        try await sessions.tryPut(item, at: .atTheEnd)
    }

    /// Puts dead letters back at the end of the queue, as if they were new, the oldest first. Stops when the queue is
    /// full.
    ///
    /// - Parameter limit: the maximum number to move; `nil` for all current dead letters.
    /// - Returns: the number of items moved.
    /// - Cost: one transaction for each hundred items, plus the requests that read them.
    @discardableResult
    public func retryDeadLetters(limit: Int? = nil) async throws(ZooKeeperError) -> Int {
        try await core.retryDeadLetters(at: .atTheEnd, limit: limit)
    }
}
