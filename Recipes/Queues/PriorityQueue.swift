public import ConclaveClient
public import ConclaveCore
import RecipeLayouts

// SAFETY: The class adds no stored property.
/// A queue that several processes share, in which the most urgent item comes first.
///
/// ```swift
/// let jobs = PriorityQueue<Job>(client, at: "/queues/jobs")
/// try await jobs.put(job, priority: -10)                   // lower ones first
/// let next = try await jobs.take()
/// ```
///
/// Guarantees, cancellation, session loss and limits are the same as for ``DistributedQueue``, with these differences:
///
/// - **Order**: the lowest priority value comes first, and equal priorities are first in, first out. A take considers
///   every item that was put before the take began. Competing clients may take items out of order, but only among items
///   of the same priority.
/// - **Layout**: `<path>/queue-<priority><n>` as in Curator's `DistributedPriorityQueue`, or
///   `<path>/entry-<priority>-<n>` as in kazoo's `Queue`. Items of both layouts share one order, and an item without a
///   priority has priority 0.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
public final class PriorityQueue<Item: Sendable>: SharedQueue<Item>, @unchecked Sendable {
    /// Creates a handle for the queue at a path. The queue's node is created on first use.
    ///
    /// - Parameters:
    ///   - client: the session that puts and takes.
    ///   - path: the parent of the items. It must not be the root or be used for anything else.
    ///   - limit: the maximum number of items, including claimed and paused items; `nil` for no limit.
    ///   - deliveries: how often an item is handed out before it goes to the ``SharedQueue/deadLetters``; `nil` for no
    ///     limit.
    ///   - layout: how this client names the items that it puts: as Curator does, or as kazoo does, which allows
    ///     priorities from 0 to 999.
    ///   - identity: the name under which other clients see this consumer. The default is the host name and the process
    ///     id.
    ///   - acl: the access control list of new nodes.
    public init(
        _ client: any SessionSource, at path: String, limit: Int? = nil, deliveries: Int? = 10,
        layout: QueueLayout = .curator, identity: String? = nil, acl: [ACL] = .clientDefault
    ) where Item: Codable {
        super.init(
            client,
            QueueSettings(
                at: path, .priority, layout, limit: limit, deliveries: deliveries, identity: identity, acl: acl, client),
            .codableItem)
    }

    /// Does the same for a type that is not `Codable`, and has its own conversions instead.
    @_disfavoredOverload
    public init(
        _ client: any SessionSource, at path: String, limit: Int? = nil, deliveries: Int? = 10,
        layout: QueueLayout = .curator, identity: String? = nil, acl: [ACL] = .clientDefault
    ) where Item: QueueItem {
        super.init(
            client,
            QueueSettings(
                at: path, .priority, layout, limit: limit, deliveries: deliveries, identity: identity, acl: acl, client),
            .item)
    }

    /// Puts an item behind those of the same priority. Waits while the queue is full.
    ///
    /// - Throws: the errors of ``DistributedQueue/put(_:timeout:)``; `badArguments` if the layout cannot express the
    ///   priority.
    public func put(_ item: Item, priority: Int32, timeout: Duration? = nil) async throws {
        try await sessions.put([item], at: .priority(priority), timeout: timeout)
    }

    /// Puts items of one priority, in atomic batches of up to a hundred.
    public func put(contentsOf items: [Item], priority: Int32, timeout: Duration? = nil) async throws {
        try await sessions.put(items, at: .priority(priority), timeout: timeout)
    }

    /// Puts an item unless the queue is full, and returns whether the item was put.
    public func tryPut(_ item: Item, priority: Int32) async throws -> Bool {
        try await sessions.tryPut(item, at: .priority(priority))
    }

    /// Moves dead letters back into the queue with the given priority; see
    /// ``DistributedQueue/retryDeadLetters(limit:)``.
    @discardableResult
    public func retryDeadLetters(priority: Int32, limit: Int? = nil) async throws(ZooKeeperError) -> Int {
        try await core.retryDeadLetters(at: .priority(priority), limit: limit)
    }
}
