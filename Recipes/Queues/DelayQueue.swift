public import ConclaveClient
public import ConclaveCore
import RecipeLayouts

// SAFETY: The class adds no stored property.
/// A queue that several processes share, whose items can be taken only after a delay.
///
/// ```swift
/// let reminders = DelayQueue<Reminder>(client, at: "/queues/reminders")
/// try await reminders.put(reminder, after: .seconds(60))
/// let due = try await reminders.take()
/// ```
///
/// Guarantees, cancellation, session loss and limits are the same as for ``DistributedQueue``, with these differences:
///
/// - **Order**: the producer's clock sets an item's due time, and the consumer's clock decides whether that time has
///   come. Due items that were read together are delivered in order of due time.
/// - **Layout**: `<path>/queue-|<moment>|<n>`, as in Curator's `DistributedDelayQueue`. The moment is the due time in
///   milliseconds since 1970, in hexadecimal. Items without a due time are due at once.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
public final class DelayQueue<Item: Sendable>: SharedQueue<Item>, @unchecked Sendable {
    /// Creates a handle for the queue at a path. The queue's node is created on first use.
    ///
    /// - Parameters:
    ///   - client: the session that puts and takes.
    ///   - path: the parent of the items. It must not be the root or be used for anything else.
    ///   - limit: the maximum number of items, including those that are claimed, paused or not yet due; `nil` for no
    ///     limit.
    ///   - deliveries: how often an item is handed out before it goes to the ``SharedQueue/deadLetters``; `nil` for no
    ///     limit.
    ///   - identity: the name under which other clients see this consumer. The default is the host name and the process
    ///     id.
    ///   - acl: the access control list of new nodes.
    public init(
        _ client: any SessionSource, at path: String, limit: Int? = nil, deliveries: Int? = 10, identity: String? = nil,
        acl: [ACL] = .clientDefault
    ) where Item: Codable {
        super.init(
            client,
            QueueSettings(
                at: path, .due, .curator, limit: limit, deliveries: deliveries, identity: identity, acl: acl, client),
            .codableItem)
    }

    /// Does the same for a type that is not `Codable`, and has its own conversions instead.
    @_disfavoredOverload
    public init(
        _ client: any SessionSource, at path: String, limit: Int? = nil, deliveries: Int? = 10, identity: String? = nil,
        acl: [ACL] = .clientDefault
    ) where Item: QueueItem {
        super.init(
            client,
            QueueSettings(
                at: path, .due, .curator, limit: limit, deliveries: deliveries, identity: identity, acl: acl, client),
            .item)
    }

    /// Puts an item that can be taken after a delay. Waits while the queue is full.
    public func put(_ item: Item, after delay: Duration, timeout: Duration? = nil) async throws {
        try await put(contentsOf: [item], after: delay, timeout: timeout)
    }

    /// Puts items that can be taken after the same delay, in atomic batches of up to a hundred.
    public func put(contentsOf items: [Item], after delay: Duration, timeout: Duration? = nil) async throws {
        let due = core.client.runtime.wallTime.milliseconds(after: delay)
        try await sessions.put(items, at: .due(milliseconds: due), timeout: timeout)
    }

    /// Puts an item that can be taken from a given time on, in milliseconds since 1970. Waits while the queue is full.
    package func put(_ item: Item, dueMilliseconds: Int64, timeout: Duration? = nil) async throws {
        try await sessions.put([item], at: .due(milliseconds: max(0, dueMilliseconds)), timeout: timeout)
    }

    /// Moves dead letters back into the queue, due immediately; see ``DistributedQueue/retryDeadLetters(limit:)``.
    @discardableResult
    public func retryDeadLetters(limit: Int? = nil) async throws(ZooKeeperError) -> Int {
        try await core.retryDeadLetters(at: .due(milliseconds: core.client.runtime.wallTime.milliseconds), limit: limit)
    }
}
