import ConclaveClient
public import ConclaveCore

// SAFETY: The class cannot be final, but its only stored property is a `Sendable` constant, and its subclasses add
// none.
/// What a ``DistributedQueue``, a ``PriorityQueue`` and a ``DelayQueue`` have in common: everything but putting items.
///
/// The *first* item is the oldest, the most urgent, or the one that has been due the longest. A delay queue hands out
/// no item before it is due.
public class SharedQueue<Item: Sendable>: @unchecked Sendable {
    let sessions: QueueSessions<Item>
    var core: QueueCore<Item> { sessions.core }

    init(_ client: any SessionSource, _ settings: QueueSettings, _ coding: ValueCoding<Item>) {
        sessions = QueueSessions(client, settings, coding)
    }

    // MARK: - Taking

    /// Removes and returns the first item. Waits while the queue is empty.
    ///
    /// - Throws: `deadlineExceeded` or `cancelled` if no item arrived in time, or the error of a failed request.
    public func take(timeout: Duration? = nil) async throws(ZooKeeperError) -> Item {
        try await take(upTo: 1, timeout: timeout)[0]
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

    /// Hands items to the body, one at a time, and returns when the calling task is cancelled. When the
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
    ///     returns.
    ///   - body: handles one item. If it throws, the item is handed out again.
    /// - Throws: `sessionExpired` or the error of a failed request.
    public func consume(
        pauses: RetryPauses = .init(), onFailure: (@Sendable (QueueDelivery<Item>, any Error) -> Void)? = nil,
        until end: (@Sendable () async throws -> Void)? = nil,
        _ body: (QueueDelivery<Item>) async throws -> Void
    ) async throws(ZooKeeperError) {
        try await sessions.consume(pauses: pauses, onFailure: onFailure, until: end, body)
    }

    /// Hands up to `concurrency` items at a time to the body, each in its own task. Everything else is as in
    /// ``consume(pauses:onFailure:until:_:)``.
    public func consume(
        concurrency: Int, pauses: RetryPauses = .init(),
        onFailure: (@Sendable (QueueDelivery<Item>, any Error) -> Void)? = nil,
        until end: (@Sendable () async throws -> Void)? = nil,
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

    /// Returns the number of items, including those that are claimed, paused or not yet due. Costs one request.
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
}
