import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts
import Synchronization

/// Runs a queue's calls across sessions. Marks, claims and read-ahead state belong to one session, so each new session
/// gets a new ``QueueCore``.
final class QueueSessions<Item: Sendable>: Sendable {
    private let sessions: any SessionSource
    private let settings: QueueSettings
    private let coding: ValueCoding<Item>
    private let present: Mutex<QueueCore<Item>>

    init(_ sessions: any SessionSource, _ settings: QueueSettings, _ coding: ValueCoding<Item>) {
        self.sessions = sessions
        self.settings = settings
        self.coding = coding
        present = Mutex(QueueCore(sessions.session, settings, coding))
    }

    var core: QueueCore<Item> {
        let client = sessions.session
        let known = present.withLock { $0 }
        guard known.client !== client else { return known }
        let new = QueueCore<Item>(client, settings, coding)
        return present.withLock { core in
            // Another task may have installed a core for this session already.
            if core.client !== client { core = new }
            return core
        }
    }

    /// Runs a query that is safe to retry.
    func ask<R>(
        _ question: (QueueCore<Item>) async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        try await sessions.ask { _ throws(ZooKeeperError) in try await question(core) }
    }

    /// The queue that holds this queue's undeliverable items.
    var deadLetters: DistributedQueue<[UInt8]> { core.deadLetters(with: sessions) }

    // MARK: - Calls that wait

    /// Puts items in order, waiting while the queue is full.
    func put(_ items: [Item], at place: ItemPlace, timeout: Duration?) async throws {
        let prefix = try core.putter.prefix(for: place)
        var rest = try payloads(of: items)
        do throws(ZooKeeperError) {
            try await run(timeout: timeout) { core, waitPolicy throws(ZooKeeperError) in
                try await core.putter.put(&rest, prefix: prefix, waitPolicy) ? () : nil
            }
        } catch {
            if timeout.map({ $0 > .zero }) == true {
                TimeoutWarning.check(
                    error, of: .queue, at: settings.path, present.withLock { $0.client },
                    causes: "either the consumers are slow, or too many items are put")
            }
            // Earlier batches stay in the queue.
            throw error.afterWrite(if: rest.count < items.count)
        }
    }

    /// Puts an item unless the queue is full, and returns whether the item was put.
    func tryPut(_ item: Item, at place: ItemPlace) async throws -> Bool {
        let core = core
        var rest = try payloads(of: [item])
        return try await core.putter.put(&rest, prefix: try core.putter.prefix(for: place), .once)
    }

    /// Takes up to `count` items, waiting until there is at least one.
    func take(upTo count: Int, timeout: Duration?) async throws(ZooKeeperError) -> [Item] {
        try await run(timeout: timeout) { core, waitPolicy throws(ZooKeeperError) in
            try await core.taker.take(upTo: count, waitPolicy)
        }
    }

    /// Claims the first free item. Retrying on the next session is safe, because a claim disappears with its session.
    func claimFirst(timeout: Duration?) async throws(ZooKeeperError) -> QueueDelivery<Item> {
        try await run(timeout: timeout) { core, waitPolicy throws(ZooKeeperError) in
            try await core.taker.claim(waitPolicy)
        }
    }

    /// Hands items to the body, one at a time.
    func consume(
        pauses: RetryPauses, onFailure: QueueConsumer<Item>.Listener?, until end: (@Sendable () async throws -> Void)?,
        _ body: QueueConsumer<Item>.Body
    ) async throws(ZooKeeperError) {
        try await RepeatedBody.track { runs throws(ZooKeeperError) in
            try await serve(until: end) { core, shutdown throws(ZooKeeperError) in
                try await QueueConsumer(core: core, pauses: pauses, onFailure: onFailure, shutdown: shutdown)
                    .run { delivery in try await runs.run { try await body(delivery) } }
            }
        }
    }

    /// Hands items to the body, up to `concurrency` at a time.
    func consume(
        concurrency: Int, pauses: RetryPauses, onFailure: QueueConsumer<Item>.Listener?,
        until end: (@Sendable () async throws -> Void)?,
        _ body: @escaping @Sendable (QueueDelivery<Item>) async throws -> Void
    ) async throws(ZooKeeperError) {
        try await RepeatedBody.track { runs throws(ZooKeeperError) in
            try await serve(until: end) { core, shutdown throws(ZooKeeperError) in
                try await QueueConsumer(core: core, pauses: pauses, onFailure: onFailure, shutdown: shutdown)
                    .run(concurrency: concurrency) { delivery in try await runs.run { try await body(delivery) } }
            }
        }
    }

    /// Runs `consume`, and runs it again on the next session whenever a session is lost.
    private func serve(
        until end: (@Sendable () async throws -> Void)?,
        _ consume: (QueueCore<Item>, GracefulShutdown) async throws(ZooKeeperError) -> Void
    ) async throws(ZooKeeperError) {
        try await GracefulShutdown.runWithoutCancelling(at: end) { shutdown throws(ZooKeeperError) in
            try await run(timeout: nil) { core, _ throws(ZooKeeperError) in try await consume(core, shutdown) }
        }
    }

    /// Runs a call, and retries it on the next session after a session loss unless its outcome is unknown.
    ///
    /// - Parameters:
    ///   - timeout: how long to wait. Zero makes one non-blocking attempt.
    ///   - call: returns `nil` if a non-blocking attempt found no item or no room.
    private func run<R>(
        timeout: Duration?, _ call: (QueueCore<Item>, QueueWaitPolicy) async throws(ZooKeeperError) -> R?
    ) async throws(ZooKeeperError) -> R {
        let isTry = timeout.map { $0 <= .zero } ?? false
        let waitPolicy: QueueWaitPolicy = isTry ? .once : .until(Deadline(after: timeout, on: sessions.runtime))
        while true {
            let core = core
            do throws(ZooKeeperError) {
                guard let result = try await call(core, waitPolicy) else {
                    throw ZooKeeperError.timeout(at: settings.path)
                }
                return result
            } catch {
                guard !isTry, !(error.underlying is UnknownOutcome) else { throw error }
                _ = try sessions.successor(of: core.client, after: error)
            }
        }
    }

    private func payloads(of items: [Item]) throws -> ArraySlice<[UInt8]> {
        try items.map { settings.layout.data(for: try coding.write($0)) }[...]
    }
}
