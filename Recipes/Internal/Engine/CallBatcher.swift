import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// A call that can share a transaction with others of its session.
protocol BatchedCall: Sendable {
    associatedtype Answer: Sendable
    /// Equal for calls that may share.
    associatedtype Key: Hashable & Sendable

    /// How many batches of one key are under way before calls wait to form the next.
    static var width: Int { get }
    /// Whether a caller who is cancelled waits a moment for the answer; see ``ZooKeeperClient/runToEnd(_:)``.
    static var awaitsLastAnswer: Bool { get }
    var key: Key { get }
    /// Which part of a batch it fills, in thousandths. A batch that is full waits for no other.
    var share: Int { get }
}

/// One caller in a batch.
final class BatchTicket<Call: BatchedCall>: Sendable {
    let call: Call
    fileprivate let outcome = OneShot<Result<Call.Answer, ZooKeeperError>>()
    fileprivate let hasLeft = Atomic(false)

    init(_ call: Call) { self.call = call }

    /// Whether the caller still waits. Nothing is to be sent anew for one that does not.
    var isAwaited: Bool { !hasLeft.load(ordering: .acquiring) }

    func answer(_ result: Result<Call.Answer, ZooKeeperError>) { outcome.fire(result) }
}

/// Group commit in the client: the calls that come before a batch has begun go with it. A call that is alone waits for nothing.
final class CallBatcher<Call: BatchedCall>: SessionLocal {
    /// Answers all tickets. It is cancelled when all callers have left.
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
        /// The one that calls can join.
        var open: Batch?
        var running = 0

        /// - Returns: the open batch, if it is to be started now.
        mutating func launch(evenIfBusy: Bool = false) -> Batch? {
            guard let open, open.phase == .waiting, evenIfBusy || running < Call.width else { return nil }
            open.phase = .launched
            running += 1
            return open
        }
    }

    private let lanes = Mutex<[Call.Key: Lane]>([:])

    /// Has a call performed, by the work of the first call of its batch.
    ///
    /// - Returns: `nil` if the caller was cancelled before anything was sent.
    /// - Throws: what the work answers; `cancelled` if the outcome is unknown.
    static func run(
        _ call: Call, with client: ZooKeeperClient, _ work: @escaping Work
    ) async throws(ZooKeeperError) -> Call.Answer? {
        if Task.isCancelled { return nil }
        let (batcher, ticket) = (client.locals[CallBatcher.self], BatchTicket(call))
        let batch = batcher.join(ticket, work, client.runtime)
        // Throws only when the caller is cancelled.
        if let result = try? await ticket.outcome.wait() { return try result.get() }
        if batcher.withdraw(ticket, from: batch) { return nil }
        if Call.awaitsLastAnswer { await client.lastAnswer(ticket.outcome) }
        if let task = batcher.leave(ticket, batch) {
            // As its own work would, it sees to what it may have done before the caller goes on.
            task.cancel()
            return try await ticket.outcome.outcome().get()
        }
        guard let result = ticket.outcome.value else { throw ZooKeeperError(.cancelled) }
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
        // Waking another thread takes longer than sending, so the batch starts on this thread where Swift allows that.
        // The caller cannot leave the batch before its task is stored.
        let task =
            if #available(macOS 26, *) {
                Task.immediate(executorPreference: runtime.executor) { await self.perform(batch, key, runtime) }
            } else {
                Task(executorPreference: runtime.executor) { await self.perform(batch, key, runtime) }
            }
        lanes.withLock { _ in batch.task = task }
        return batch
    }

    /// Under the lock.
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

    /// Takes a call out of a batch that has not begun.
    private func withdraw(_ ticket: BatchTicket<Call>, from batch: Batch) -> Bool {
        lanes.withLock { _ in
            guard batch.phase != .begun else { return false }
            ticket.hasLeft.store(true, ordering: .releasing)
            batch.callers -= 1
            return true
        }
    }

    /// - Returns: the work, if this was its last caller.
    private func leave(_ ticket: BatchTicket<Call>, _ batch: Batch) -> Task<Void, Never>? {
        lanes.withLock { _ in
            ticket.hasLeft.store(true, ordering: .releasing)
            batch.callers -= 1
            return batch.callers == 0 ? batch.task : nil
        }
    }
}
