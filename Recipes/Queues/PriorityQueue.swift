public import ConclaveClient
public import ConclaveCore
import RecipeLayouts

/// A queue between programs in which the most urgent item comes first.
///
/// ```swift
/// let jobs = PriorityQueue<Job>(client, at: "/queues/jobs")
/// try await jobs.put(job, priority: -10)                   // lower ones first
/// let next = try await jobs.take()
/// ```
///
/// Guarantees, cancellation, session loss and limits are those of ``DistributedQueue``; but:
///
/// - **Order**: the lowest priority first, and among equal ones first in, first out. Whoever takes looks at all items
///   that were put before. Several clients that take at the same time spread over items of the same priority only.
/// - **Layout**: `<path>/queue-<priority><n>` as Curator's `DistributedPriorityQueue`, or `<path>/entry-<priority>-<n>`
///   as kazoo's `Queue`. Items of both are taken, in one order; those without a priority have 0.
/// - **Cost**: see `docs/Queues.md`.
public final class PriorityQueue<Item: QueueItem>: Sendable {
    private let sessions: QueueSessions<Item>
    var core: QueueCore<Item> { sessions.core }

    /// A queue at a path, which is created when it is first needed.
    ///
    /// - Parameters:
    ///   - client: the session that puts and takes.
    ///   - path: the parent of the items, not the root; for nothing else.
    ///   - limit: how many items there may be, claimed ones included; `nil` for no limit.
    ///   - deliveries: how often an item is handed out before it goes to the ``deadLetters``; `nil` for no limit.
    ///   - layout: how items are named that this client puts: Curator's or kazoo's, which knows priorities from 0 to 999.
    ///   - identity: what others see of a consumer, such as a host name.
    ///   - acl: the access control list of the nodes that this creates.
    public init(
        _ client: any SessionSource, at path: String, limit: Int? = nil, deliveries: Int? = 5,
        layout: QueueLayout = .curator, identity: String = "", acl: [ACL] = .clientDefault
    ) {
        sessions = QueueSessions(
            client,
            QueueSettings(
                path: path, ordering: .priority, layout: layout, limit: limit.map { max(1, $0) },
                deliveryLimit: deliveries.map { max(1, $0) }, identity: identity, acl: acl))
    }

    /// Puts an item behind those of the same priority. Waits while the queue is full.
    ///
    /// - Throws: as ``DistributedQueue/put(_:timeout:)``; `badArguments` if the layout does not know the priority.
    public func put(_ item: Item, priority: Int32, timeout: Duration? = nil) async throws {
        try await sessions.put([item], at: .priority(priority), timeout: timeout)
    }

    /// Puts items of one priority, up to a hundred in one transaction: all of these are there, or none.
    public func put(contentsOf items: [Item], priority: Int32, timeout: Duration? = nil) async throws {
        try await sessions.put(items, at: .priority(priority), timeout: timeout)
    }

    /// Puts an item if there is room, and returns whether there was.
    public func tryPut(_ item: Item, priority: Int32) async throws -> Bool {
        try await sessions.tryPut(item, at: .priority(priority))
    }

    /// Takes the most urgent item out of the queue. Waits while there is none.
    public func take(timeout: Duration? = nil) async throws(ZooKeeperError) -> Item {
        try await sessions.takeFirst(timeout: timeout)
    }

    /// Takes the most urgent item; `nil` if there is none.
    public func tryTake() async throws(ZooKeeperError) -> Item? {
        try await core.take(upTo: 1, .once)?.first
    }

    /// Hands items to the body as ``DistributedQueue/consume(pauses:onFailure:until:_:)`` does.
    public func consume(
        pauses: RetryPauses = .init(), onFailure: (@Sendable (QueueDelivery<Item>, any Error) -> Void)? = nil,
        until end: (@Sendable () async throws -> Void)? = nil,
        _ body: (QueueDelivery<Item>) async throws -> Void
    ) async throws(ZooKeeperError) {
        try await sessions.consume(pauses: pauses, onFailure: onFailure, until: end, body)
    }

    /// The same with so many items at a time, each in a task of its own, until the calling task is cancelled.
    public func consume(
        concurrency: Int, pauses: RetryPauses = .init(),
        onFailure: (@Sendable (QueueDelivery<Item>, any Error) -> Void)? = nil,
        _ body: @escaping @Sendable (QueueDelivery<Item>) async throws -> Void
    ) async throws(ZooKeeperError) {
        try await sessions.consume(concurrency: concurrency, pauses: pauses, onFailure: onFailure, until: nil, body)
    }

    /// The same with so many items at a time and a graceful end, which finishes all of them.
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
        try await core.claim(.once)
    }

    /// How many items there are, claimed ones included. One request.
    public func count() async throws(ZooKeeperError) -> Int {
        try await sessions.ask { core throws(ZooKeeperError) in try await core.count() }
    }

    /// Items from the most urgent on, each with the consumer that has it. Two requests and one for each hundred items.
    public func list(limit: Int = 1_000) async throws(ZooKeeperError) -> [QueueEntry] {
        try await sessions.ask { core throws(ZooKeeperError) in try await core.browser.list(limit: limit) }
    }

    /// Shows what ``list(limit:)`` returns one after the other, for queues that are larger than memory.
    package func forEach(limit: Int, _ body: (QueueEntry) -> Void) async throws(ZooKeeperError) {
        try await core.browser.forEach(limit: limit, body)
    }

    /// The queue of items that were handed out as often as allowed, or that are not an `Item`. You can read it and take
    /// from it.
    public var deadLetters: DistributedQueue<[UInt8]> { sessions.deadLetters }

    /// Puts dead letters back with this priority, because their own is not kept; see
    /// ``DistributedQueue/retryDeadLetters(limit:)``.
    @discardableResult
    public func retryDeadLetters(priority: Int32, limit: Int? = nil) async throws(ZooKeeperError) -> Int {
        try await core.retryDeadLetters(at: .priority(priority), limit: limit)
    }
}
