public import ConclaveClient
public import ConclaveCore
import RecipeLayouts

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
public final class DistributedQueue<Item: QueueItem>: Sendable {
    private let sessions: QueueSessions<Item>
    var core: QueueCore<Item> { sessions.core }

    /// Creates a handle for the queue at a path. The queue's node is created on first use.
    ///
    /// - Parameters:
    ///   - client: the session that puts and takes.
    ///   - path: the parent of the items. It must not be the root or be used for anything else.
    ///   - limit: the maximum number of items, including claimed and paused items; `nil` for no limit.
    ///   - deliveries: how often an item is handed out before it goes to the ``deadLetters``; `nil` for no limit.
    ///   - layout: how this client names the items that it puts.
    ///   - identity: the name under which other clients see this consumer. The default is the host name and the process
    ///     id.
    ///   - acl: the access control list of new nodes.
    public init(
        _ client: any SessionSource, at path: String, limit: Int? = nil, deliveries: Int? = 10,
        layout: QueueLayout = .zooKeeper, identity: String? = nil, acl: [ACL] = .clientDefault
    ) {
        sessions = QueueSessions(
            client,
            QueueSettings(
                path: path, ordering: .arrival, layout: layout, limit: limit.map { max(1, $0) },
                deliveryLimit: deliveries.map { max(1, $0) }, identity: identity ?? client.runtime.processIdentity,
                acl: acl))
    }

    // MARK: - Putting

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

    // MARK: - Taking

    /// Removes and returns the first item. Waits while the queue is empty.
    ///
    /// - Throws: `deadlineExceeded` or `cancelled` if no item arrived in time, or the error of a failed request.
    public func take(timeout: Duration? = nil) async throws(ZooKeeperError) -> Item {
        try await sessions.takeFirst(timeout: timeout)
    }

    /// Removes and returns up to `count` items in one transaction. Waits until there is at least one.
    public func take(upTo count: Int, timeout: Duration? = nil) async throws(ZooKeeperError) -> [Item] {
        try await sessions.take(upTo: count, timeout: timeout)
    }

    /// Takes the first item; `nil` if there is none.
    public func tryTake() async throws(ZooKeeperError) -> Item? {
        try await core.taker.take(upTo: 1, .once)?.first
    }

    // MARK: - Consuming

    /// Hands items to the body, one at a time, until the calling task is cancelled or the session is over. When the
    /// body returns, its item leaves the queue. When it throws, the item is handed out again after a while.
    ///
    /// The body keeps the caller's isolation, and runs in a child task that is cancelled when the claim is lost. Items
    /// that were handed out too often go to the ``deadLetters``.
    ///
    /// If the task is cancelled or the client is closed while the body runs, the item is given back even if the body
    /// returns. That delivery counts towards the delivery limit only if the body returns, and the client then warns. A
    /// body that has completed its work can say so with ``QueueDelivery/finish()``.
    ///
    /// - Parameters:
    ///   - pauses: how long a failed item waits before it is delivered again. Other items do not wait for it.
    ///   - onFailure: called when the body throws or a claim is lost.
    ///   - end: triggers a graceful shutdown. When it returns or throws, the current item is finished and the call
    ///     returns. If `end` is given, cancellation also makes the call return instead of throwing.
    ///   - body: handles one item. If it throws, the item is handed out again.
    /// - Throws: `sessionExpired` or the error of a failed request; without `end` also `cancelled`.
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

    /// Claims the first free item, waiting while there is none. The item stays in the queue until you call
    /// ``QueueDelivery/finish()``.
    public func receive(timeout: Duration? = nil) async throws(ZooKeeperError) -> QueueDelivery<Item> {
        try await sessions.claimFirst(timeout: timeout)
    }

    /// Claims the first free item; `nil` if there is none.
    public func tryReceive() async throws(ZooKeeperError) -> QueueDelivery<Item>? {
        try await core.taker.claim(.once)
    }

    // MARK: - Inspecting

    /// Returns the number of items, including claimed and paused ones. Costs one request.
    public func count() async throws(ZooKeeperError) -> Int {
        try await sessions.ask { core throws(ZooKeeperError) in try await core.putter.count() }
    }

    /// Lists items in queue order, including claimed and paused ones. Costs one request, plus one for each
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
