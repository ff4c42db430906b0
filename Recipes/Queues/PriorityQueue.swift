public import ConclaveClient
public import ConclaveCore
import RecipeLayouts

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
public final class PriorityQueue<Item: QueueItem>: Sendable {
    private let sessions: QueueSessions<Item>
    var core: QueueCore<Item> { sessions.core }

    /// Creates a handle for the queue at a path. The queue's node is created on first use.
    ///
    /// - Parameters:
    ///   - client: the session that puts and takes.
    ///   - path: the parent of the items. It must not be the root or be used for anything else.
    ///   - limit: the maximum number of items, including claimed and paused items; `nil` for no limit.
    ///   - deliveries: how often an item is handed out before it goes to the ``deadLetters``; `nil` for no limit.
    ///   - layout: how this client names the items that it puts: as Curator does, or as kazoo does, which allows
    ///     priorities from 0 to 999.
    ///   - identity: the name under which other clients see this consumer. The default is the host name and the process
    ///     id.
    ///   - acl: the access control list of new nodes.
    public init(
        _ client: any SessionSource, at path: String, limit: Int? = nil, deliveries: Int? = 10,
        layout: QueueLayout = .curator, identity: String? = nil, acl: [ACL] = .clientDefault
    ) {
        sessions = QueueSessions(
            client,
            QueueSettings(
                path: path, ordering: .priority, layout: layout, limit: limit.map { max(1, $0) },
                deliveryLimit: deliveries.map { max(1, $0) }, identity: identity ?? client.runtime.processIdentity,
                acl: acl))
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

    /// Takes the most urgent item out of the queue. Waits while there is none.
    public func take(timeout: Duration? = nil) async throws(ZooKeeperError) -> Item {
        try await sessions.takeFirst(timeout: timeout)
    }

    /// Takes the most urgent item; `nil` if there is none.
    public func tryTake() async throws(ZooKeeperError) -> Item? {
        try await core.taker.take(upTo: 1, .once)?.first
    }

    /// Hands items to the body as ``DistributedQueue/consume(pauses:onFailure:until:_:)`` does.
    public func consume(
        pauses: RetryPauses = .init(), onFailure: (@Sendable (QueueDelivery<Item>, any Error) -> Void)? = nil,
        until end: (@Sendable () async throws -> Void)? = nil,
        _ body: (QueueDelivery<Item>) async throws -> Void
    ) async throws(ZooKeeperError) {
        try await sessions.consume(pauses: pauses, onFailure: onFailure, until: end, body)
    }

    /// Hands up to `concurrency` items at a time to the body, each in its own task, until the calling task is
    /// cancelled.
    public func consume(
        concurrency: Int, pauses: RetryPauses = .init(),
        onFailure: (@Sendable (QueueDelivery<Item>, any Error) -> Void)? = nil,
        _ body: @escaping @Sendable (QueueDelivery<Item>) async throws -> Void
    ) async throws(ZooKeeperError) {
        try await sessions.consume(concurrency: concurrency, pauses: pauses, onFailure: onFailure, until: nil, body)
    }

    /// Hands up to `concurrency` items at a time to the body. When `end` returns or throws, the items in progress are
    /// finished and the call returns.
    public func consume(
        concurrency: Int, pauses: RetryPauses = .init(),
        onFailure: (@Sendable (QueueDelivery<Item>, any Error) -> Void)? = nil,
        until end: @escaping @Sendable () async throws -> Void,
        _ body: @escaping @Sendable (QueueDelivery<Item>) async throws -> Void
    ) async throws(ZooKeeperError) {
        try await sessions.consume(concurrency: concurrency, pauses: pauses, onFailure: onFailure, until: end, body)
    }

    /// Claims the most urgent free item. Waits while there is none.
    public func receive(timeout: Duration? = nil) async throws(ZooKeeperError) -> QueueDelivery<Item> {
        try await sessions.claimFirst(timeout: timeout)
    }

    /// Claims the most urgent free item; `nil` if there is none.
    public func tryReceive() async throws(ZooKeeperError) -> QueueDelivery<Item>? {
        try await core.taker.claim(.once)
    }

    /// Returns the number of items, including claimed and paused ones. Costs one request.
    public func count() async throws(ZooKeeperError) -> Int {
        try await sessions.ask { core throws(ZooKeeperError) in try await core.putter.count() }
    }

    /// Lists items, most urgent first, including claimed and paused ones. Costs one request, plus one for each
    /// hundred items.
    public func list(limit: Int = 1_000) async throws(ZooKeeperError) -> [QueueEntry] {
        try await sessions.ask { core throws(ZooKeeperError) in try await core.browser.list(limit: limit) }
    }

    /// Streams the entries of ``list(limit:)`` to `body`, for queues that do not fit in memory.
    package func forEach(limit: Int, _ body: (QueueEntry) -> Void) async throws(ZooKeeperError) {
        try await core.browser.forEach(limit: limit, body)
    }

    /// The queue of items that reached the delivery limit or could not be decoded as an `Item`. You can list them and
    /// take them.
    public var deadLetters: DistributedQueue<[UInt8]> { sessions.deadLetters }

    /// Moves dead letters back into the queue with the given priority; see
    /// ``DistributedQueue/retryDeadLetters(limit:)``.
    @discardableResult
    public func retryDeadLetters(priority: Int32, limit: Int? = nil) async throws(ZooKeeperError) -> Int {
        try await core.retryDeadLetters(at: .priority(priority), limit: limit)
    }
}
