public import ConclaveClient
public import ConclaveCore
import RecipeLayouts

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
public final class DelayQueue<Item: QueueItem>: Sendable {
    private let sessions: QueueSessions<Item>
    var core: QueueCore<Item> { sessions.core }

    /// Creates a handle for the queue at a path. The queue's node is created on first use.
    ///
    /// - Parameters:
    ///   - client: the session that puts and takes.
    ///   - path: the parent of the items. It must not be the root or be used for anything else.
    ///   - limit: the maximum number of items, including those that are claimed, paused or not yet due; `nil` for no
    ///     limit.
    ///   - deliveries: how often an item is handed out before it goes to the ``deadLetters``; `nil` for no limit.
    ///   - identity: the name under which other clients see this consumer. The default is the host name and the process
    ///     id.
    ///   - acl: the access control list of new nodes.
    public init(
        _ client: any SessionSource, at path: String, limit: Int? = nil, deliveries: Int? = 10, identity: String? = nil,
        acl: [ACL] = .clientDefault
    ) {
        sessions = QueueSessions(
            client,
            QueueSettings(
                path: path, ordering: .due, layout: .curator, limit: limit.map { max(1, $0) },
                deliveryLimit: deliveries.map { max(1, $0) }, identity: identity ?? client.runtime.processIdentity,
                acl: acl))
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
    public func put(_ item: Item, dueMilliseconds: Int64, timeout: Duration? = nil) async throws {
        try await sessions.put([item], at: .due(milliseconds: max(0, dueMilliseconds)), timeout: timeout)
    }

    /// Takes the first item that is due. Waits while there is none.
    public func take(timeout: Duration? = nil) async throws(ZooKeeperError) -> Item {
        try await sessions.takeFirst(timeout: timeout)
    }

    /// Takes the first item that is due; `nil` if none is.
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

    /// Claims the first free item that is due. Waits while there is none.
    public func receive(timeout: Duration? = nil) async throws(ZooKeeperError) -> QueueDelivery<Item> {
        try await sessions.claimFirst(timeout: timeout)
    }

    /// Claims the first free item that is due; `nil` if none is.
    public func tryReceive() async throws(ZooKeeperError) -> QueueDelivery<Item>? {
        try await core.taker.claim(.once)
    }

    /// Returns the number of items, including those that are claimed, paused or not yet due. Costs one request.
    public func count() async throws(ZooKeeperError) -> Int {
        try await sessions.ask { core throws(ZooKeeperError) in try await core.putter.count() }
    }

    /// Lists items in order of due time, including claimed and paused ones. Costs one request, plus one for each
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

    /// Moves dead letters back into the queue, due immediately; see ``DistributedQueue/retryDeadLetters(limit:)``.
    @discardableResult
    public func retryDeadLetters(limit: Int? = nil) async throws(ZooKeeperError) -> Int {
        try await core.retryDeadLetters(at: .due(milliseconds: core.client.runtime.wallTime.milliseconds), limit: limit)
    }
}
