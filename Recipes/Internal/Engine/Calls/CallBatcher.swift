import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// A call that can share a transaction with concurrent calls of the same session.
protocol BatchedCall: Sendable {
    associatedtype Answer: Sendable
    /// Only calls with equal keys may share a batch.
    associatedtype Key: Hashable & Sendable

    /// How many batches of one key may run at once. Further calls wait, and form the next batch.
    static var width: Int { get }
    /// Whether a cancelled caller still waits briefly for the result; see ``ZooKeeperClient/runToEnd(_:)``.
    static var awaitsLastAnswer: Bool { get }
    var key: Key { get }
    /// How much of a batch this call fills, in thousandths. A full batch starts without waiting for running batches.
    var share: Int { get }
}

/// One call in a batch, through which its caller receives the result.
final class BatchTicket<Call: BatchedCall>: Sendable {
    let call: Call
    fileprivate let outcome = OneShot<Result<Call.Answer, ZooKeeperError>>()
    fileprivate let hasLeft = Atomic(false)
    fileprivate let isLeaving = Atomic(false)

    init(_ call: Call) { self.call = call }

    /// Whether the caller is still waiting. If it is not, its request must not be sent again.
    var isAwaited: Bool { !hasLeft.load(ordering: .acquiring) }

    /// Whether the caller was cancelled, and waits only to learn the outcome of a request that is under way.
    var isCancelled: Bool { isLeaving.load(ordering: .acquiring) }

    func answer(_ result: Result<Call.Answer, ZooKeeperError>) { outcome.fire(result) }
}

/// Group commit in the client: calls that arrive before a batch starts join that batch. A lone call starts at once.
final class CallBatcher<Call: BatchedCall>: SessionLocal {
    /// Performs a batch, and must answer all its tickets. It is cancelled when all callers have left.
    typealias Work = @Sendable ([BatchTicket<Call>]) async -> Void

    // SAFETY: Its variables are read and written only inside `lanes.withLock`, and `work` never changes.
    private final class Batch: @unchecked Sendable {
        enum Phase {
            case waiting
            case launched
            case begun
        }

        let work: Work
        var tickets: [BatchTicket<Call>] = []
        var (share, callers) = (0, 0)
        var phase = Phase.waiting
        var task: Task<Void, Never>?

        init(_ work: @escaping Work) { self.work = work }
    }

    private struct Lane {
        /// The batch that new calls can still join.
        var open: Batch?
        var running = 0

        /// Marks the open batch as launched and returns it, if it may start now.
        mutating func launch(evenIfBusy: Bool = false) -> Batch? {
            guard let open, open.phase == .waiting, evenIfBusy || running < Call.width else { return nil }
            open.phase = .launched
            running += 1
            return open
        }
    }

    private let lanes = Mutex<[Call.Key: Lane]>([:])

    /// Adds a call to a batch and waits for its result. The batch is performed by the `work` of its first call.
    ///
    /// - Returns: `nil` if the caller was cancelled before anything was sent.
    /// - Throws: the error with which the work answered, or `cancelled` if the outcome is unknown.
    static func run(
        _ call: Call, with client: ZooKeeperClient, _ work: @escaping Work
    ) async throws(ZooKeeperError) -> Call.Answer? {
        if Task.isCancelled { return nil }
        let (batcher, ticket) = (client.locals[CallBatcher.self], BatchTicket(call))
        let batch = batcher.join(ticket, work, client.runtime)
        // The wait throws only when the caller is cancelled.
        if let result = try? await ticket.outcome.wait() { return try result.get() }
        if batcher.withdraw(ticket, from: batch) { return nil }
        ticket.isLeaving.store(true, ordering: .releasing)
        if Call.awaitsLastAnswer { await client.lastAnswer(ticket.outcome) }
        if let task = batcher.leave(ticket, batch) {
            // The last caller cancels the work and waits for it, so that the work can clean up before the call returns.
            task.cancel()
            return try await ticket.outcome.outcome().get()
        }
        guard let result = ticket.outcome.value else { throw ZooKeeperError(.cancelled).afterWrite() }
        return try result.get()
    }

    private func join(_ ticket: BatchTicket<Call>, _ work: @escaping Work, _ runtime: any ClientRuntime) -> Batch {
        let (key, share) = (ticket.call.key, ticket.call.share)
        let (batch, isAlone) = lanes.withLock { lanes in
            var lane = lanes[key] ?? Lane()
            defer { lanes[key] = lane }
            if let open = lane.open, open.share + share > 1_000 {
                start(lane.launch(evenIfBusy: true), key, runtime)
                lane.open = nil
            }
            let batch = lane.open ?? Batch(work)
            batch.tickets.append(ticket)
            batch.share += share
            batch.callers += 1
            lane.open = batch
            let (isAlone, launched) = (lane.running == 0, lane.launch(evenIfBusy: batch.share >= 1_000))
            if !isAlone { start(launched, key, runtime) }
            return (batch, isAlone)
        }
        guard isAlone else { return batch }
        // The caller cannot leave the batch before its task is stored.
        let task = runtime.startImmediately { await self.perform(batch, key, runtime) }
        lanes.withLock { _ in batch.task = task }
        return batch
    }

    /// Starts the batch's task. The caller must hold the mutex `lanes`.
    private func start(_ batch: Batch?, _ key: Call.Key, _ runtime: any ClientRuntime) {
        guard let batch else { return }
        batch.task = Task(executorPreference: runtime.executor) { await self.perform(batch, key, runtime) }
    }

    private func perform(_ batch: Batch, _ key: Call.Key, _ runtime: any ClientRuntime) async {
        let tickets = lanes.withLock { lanes in
            if lanes[key]?.open === batch { lanes[key]?.open = nil }
            batch.phase = .begun
            return batch.tickets.filter(\.isAwaited)
        }
        if !tickets.isEmpty { await batch.work(tickets) }
        lanes.withLock { lanes in
            lanes[key]?.running -= 1
            start(lanes[key]?.launch(), key, runtime)
            if lanes[key]?.running == 0 { lanes[key] = nil }
        }
    }

    /// Removes a call from its batch. Returns `false` if the batch has already begun.
    private func withdraw(_ ticket: BatchTicket<Call>, from batch: Batch) -> Bool {
        lanes.withLock { _ in
            guard batch.phase != .begun else { return false }
            ticket.hasLeft.store(true, ordering: .releasing)
            batch.callers -= 1
            return true
        }
    }

    /// Records that a caller no longer waits. Returns the batch's task if that was the last caller.
    private func leave(_ ticket: BatchTicket<Call>, _ batch: Batch) -> Task<Void, Never>? {
        lanes.withLock { _ in
            ticket.hasLeft.store(true, ordering: .releasing)
            batch.callers -= 1
            return batch.callers == 0 ? batch.task : nil
        }
    }
}
