public import ConclaveClient
public import ConclaveCore
import RecipeLayouts

/// A queue between programs: first in, first out.
///
/// ```swift
/// let jobs = DistributedQueue<Job>(client, at: "/queues/jobs", limit: 10_000)
/// try await jobs.put(job)
/// try await jobs.consume { delivery in try await run(delivery.item) }      // at least once
/// let next = try await jobs.take(timeout: .seconds(5))                     // once, or lost with this process
/// ```
///
/// It keeps state, the items that it has read ahead: make one for a path and keep it.
///
/// - **Guarantee**: after `put` has returned, the item is in the queue once, even if connections were lost meanwhile.
///   `take` hands each item to one caller only. `consume` and `receive` hand it out until somebody finishes with it: at
///   least once, to one consumer at a time as long as its session lives.
/// - **Order**: one client takes in the order in which items were put. Several clients that take at the same time spread
///   over the first 512 items at most, the more the more often they meet, so an item may be overtaken by that many.
/// - **Layout**: `<path>/qn-<n>`, or Curator's or kazoo's names; items of all three are taken. Beside it
///   `<path>-state` (claims, lines of those who wait) and `<path>-dead`.
/// - **Cancellation** and deadlines end waiting, also without a connection. A transaction that has been sent is waited
///   for, a second at most; what a take may have got then goes back to the end of the queue, so that no item is handed to
///   nobody.
/// - **Tries**, and calls with a timeout of zero, do not wait. They throw `connectionLoss` while there is no connection.
/// - **Session loss**: calls throw. Claimed items return; a put or take that was under way has an unknown outcome. With an
///   `EnsembleClient` all other calls that wait go on with the next session.
/// - **No herd**: those who wait stand in line; an item, or room, wakes one of them.
/// - **Cost**: see `docs/Queues.md`.
/// - **Limits**: 2³¹ − 10⁶ items per path altogether; for each further client that puts at the same time the limit
///   of the queue may be exceeded by 16 items, or by those that it puts together; an item has at most a little less than the server's frame limit.
/// - **Source**: the queue recipe of ZooKeeper's documentation; claims are those of Curator's `lockPath`.
public final class DistributedQueue<Item: QueueItem>: Sendable {
    private let sessions: QueueSessions<Item>
    var core: QueueCore<Item> { sessions.core }

    /// A queue at a path, which is created when it is first needed.
    ///
    /// - Parameters:
    ///   - client: the session that puts and takes.
    ///   - path: the parent of the items, not the root; for nothing else.
    ///   - limit: how many items there may be, claimed ones included; `nil` for no limit.
    ///   - deliveries: how often an item is handed out before it goes to the ``deadLetters``; `nil` for no limit.
    ///   - layout: how items are named that this client puts.
    ///   - identity: what others see of a consumer, such as a host name.
    ///   - acl: the access control list of the nodes that this creates.
    public init(
        _ client: any SessionSource, at path: String, limit: Int? = nil, deliveries: Int? = 5,
        layout: QueueLayout = .zooKeeper, identity: String = "", acl: [ACL] = .clientDefault
    ) {
        sessions = QueueSessions(
            client,
            QueueSettings(
                path: path, ordering: .arrival, layout: layout, limit: limit.map { max(1, $0) },
                deliveryLimit: deliveries.map { max(1, $0) }, identity: identity, acl: acl))
    }

    // MARK: - Putting

    /// Puts an item at the end. Waits while the queue is full.
    ///
    /// - Throws: `deadlineExceeded` or `cancelled` if there was no room in time, `sequenceExhausted`, `badArguments` for an
    ///   item that is too large, what the item's conversion throws, or what a request threw. After `operationTimeout`, and
    ///   if the session is over, the item may be in the queue or not.
    public func put(_ item: Item, timeout: Duration? = nil) async throws {
        try await sessions.put([item], at: .atTheEnd, timeout: timeout)
    }

    /// Puts items in their order, up to a hundred in one transaction: all of these are there, or none.
    public func put(contentsOf items: [Item], timeout: Duration? = nil) async throws {
        try await sessions.put(items, at: .atTheEnd, timeout: timeout)
    }

    /// Puts an item if there is room, and returns whether there was.
    public func tryPut(_ item: Item) async throws -> Bool {
        try await sessions.tryPut(item, at: .atTheEnd)
    }

    // MARK: - Taking

    /// Takes the first item out of the queue. Waits while there is none.
    ///
    /// - Throws: `deadlineExceeded` or `cancelled` if there was none in time, or what a request threw.
    public func take(timeout: Duration? = nil) async throws(ZooKeeperError) -> Item {
        try await sessions.takeFirst(timeout: timeout)
    }

    /// Takes items out of the queue in one transaction: at least one, for which it waits, and at most `count`.
    public func take(upTo count: Int, timeout: Duration? = nil) async throws(ZooKeeperError) -> [Item] {
        try await sessions.take(upTo: count, timeout: timeout)
    }

    /// Takes the first item; `nil` if there is none.
    public func tryTake() async throws(ZooKeeperError) -> Item? {
        try await core.take(upTo: 1, .once)?.first
    }

    // MARK: - Consuming

    /// Hands items to the body, one at a time, until the calling task is cancelled or the session is over. When the body returns,
    /// its item leaves the queue. When it throws, the item is handed out again after a while.
    ///
    /// The body keeps the caller's isolation, and runs in a child task that is cancelled when the claim is lost. Items that were
    /// handed out too often go to the ``deadLetters``. A delivery does not count if its body throws after the task was cancelled
    /// or the client closed.
    ///
    /// - Parameters:
    ///   - pauses: how long a failed item waits before it is handed out again. This client keeps it meanwhile. If the
    ///     client goes, others can take it.
    ///   - onFailure: is called with the error of a body, or when a claim was lost.
    ///   - end: for a graceful end. When it returns or throws, the present item is finished and the call returns. With it the
    ///     call also returns when the task is cancelled.
    ///   - body: handles one item. If it throws, the item is handed out again.
    /// - Throws: `sessionExpired`, or what a request threw; without `end` also `cancelled`.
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

    /// Claims the first free item. Waits while there is none. It leaves the queue with ``QueueDelivery/finish()``.
    public func receive(timeout: Duration? = nil) async throws(ZooKeeperError) -> QueueDelivery<Item> {
        try await sessions.claimFirst(timeout: timeout)
    }

    /// Claims the first free item; `nil` if there is none.
    public func tryReceive() async throws(ZooKeeperError) -> QueueDelivery<Item>? {
        try await core.claim(.once)
    }

    // MARK: - Looking

    /// How many items there are, claimed ones included. One request.
    public func count() async throws(ZooKeeperError) -> Int {
        try await sessions.ask { core throws(ZooKeeperError) in try await core.count() }
    }

    /// Items from the first on, each with the consumer that has it. Two requests and one for each hundred items.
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

    /// Puts dead letters back at the end of the queue, as if they were new, the oldest first.
    ///
    /// - Parameter limit: how many at most; `nil` for those there are now.
    /// - Returns: how many there were.
    /// - Cost: one request for up to a hundred, and those to read them.
    @discardableResult
    public func retryDeadLetters(limit: Int? = nil) async throws(ZooKeeperError) -> Int {
        try await core.retryDeadLetters(at: .atTheEnd, limit: limit)
    }
}
