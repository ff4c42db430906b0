import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveSystem
import Synchronization

/// Runs the two disk threads: one for the log and one for background jobs. Each performs its requests in order and
/// reports the results.
///
/// The first error stops both threads. It is reported last, when neither thread uses any file.
final class StorageWorker: Sendable {
    enum Report: Sendable {
        /// - Parameter microseconds: how long the request took.
        case done(StorageReport, microseconds: Int64)
        case failed(StorageError)
        case stopped
    }

    /// The queue limits are generous. At most a batch and a log roll are pending on the log thread, and a snapshot
    /// slice, a log read and a purge on the background thread.
    private let log = BlockingQueue<StorageRequest>(limit: 64)
    private let backgroundJobs = BlockingQueue<StorageRequest>(limit: 64)
    private let gate: FaultGate
    private let room: SnapshotSpaceCheck
    private let report: @Sendable (Report) -> Void
    private let threads = Mutex<[ThreadHandle]>([])
    /// The check for snapshot space briefly claims that space and some descriptors. This lock keeps the log from
    /// needing them at the same moment.
    private let roomLock = Mutex(())
    private let isOver = Atomic(false)
    /// The final report of whichever thread ended first.
    private let firstEnd = Mutex<Report?>(nil)

    /// Starts the threads.
    init(
        _ performer: StoragePerformer<FileDisk>, room: SnapshotSpaceCheck, gate: FaultGate,
        report: @escaping @Sendable (Report) -> Void
    ) throws(SystemError) {
        self.gate = gate
        self.report = report
        self.room = room
        try start("conclave-jobs", Handover(performer.forBackgroundJobs(on: performer.store.disk)), backgroundJobs)
        try start("conclave-disk", Handover(performer), log)
    }

    func send(_ request: StorageRequest) {
        let isTaken = (request.isBackground ? backgroundJobs : log).send(request)
        let hasEnded = isOver.load(ordering: .relaxed)
        precondition(isTaken || hasEnded, "the queue of disk requests has overflowed")
    }

    /// Discards the queued requests and reports `.stopped`, without cleaning up any file.
    func kill() {
        gate.kill()
        close()
    }

    func join() { for thread in threads.withLock({ $0 }) { thread.join() } }

    private func close() {
        isOver.store(true, ordering: .relaxed)
        log.close()
        backgroundJobs.close()
    }

    private func start(
        _ name: String, _ performer: Handover<some StoragePerforming>, _ requests: BlockingQueue<StorageRequest>
    ) throws(SystemError) {
        do throws(SystemError) {
            let thread = try ThreadHandle(name: name) { [self] in ended(run(performer.take(), requests)) }
            threads.withLock { $0.append(thread) }
        } catch {
            close()
            throw error
        }
    }

    private func ended(_ end: Report) {
        close()
        guard let first = firstEnd.withLock({ exchange(&$0, with: end) }) else { return }
        if case .failed = first { report(first) } else { report(end) }
    }

    private func run(_ initial: consuming some StoragePerforming, _ requests: BlockingQueue<StorageRequest>)
        -> Report
    {
        var performer = initial
        do throws(StorageError) {
            while case var batch = requests.receive(), !batch.isEmpty, gate.passDisk() {
                while !batch.isEmpty, gate.passDisk(), !isOver.load(ordering: .relaxed) {
                    let start = SystemClock.now()
                    let isLast = if case .close = batch[0] { true } else { false }
                    // Release the request before reporting, so that the state machine can reuse its buffer without a
                    // copy.
                    let outcome = try perform(batch.removeFirst(), &performer)
                    if let outcome {
                        report(
                            .done(outcome, microseconds: (SystemClock.now().nanoseconds - start.nanoseconds) / 1_000))
                    }
                    if isLast { return .stopped }
                }
            }
            performer.closeFiles()
            return .stopped
        } catch {
            // The process may live on and start another server, as an embedded replica does.
            performer.closeFiles()
            return .failed(error)
        }
    }

    private func perform(_ request: StorageRequest, _ performer: inout some StoragePerforming) throws(StorageError)
        -> StorageReport?
    {
        if let postponed = shortage(request) { return postponed }
        if request.isBackground { return try performer.perform(request) }
        return try roomLock.withLock { _ throws(StorageError) in try performer.perform(request) }
    }

    /// Returns a report that postpones a snapshot if resources are short, or `nil` if the request can run.
    private func shortage(_ request: StorageRequest) -> StorageReport? {
        guard let (bytes, serial) = request.neededRoom,
            let missing = gate.shortage ?? roomLock.withLock({ _ in room.shortage(for: Int64(bytes)) })
        else { return nil }
        return .snapshot(.postponed(missing), serial: serial)
    }
}

/// Moves a value into a thread's closure once.
// SAFETY: The creator never touches the value after storing it, and only the new thread takes it.
private final class Handover<Value>: @unchecked Sendable {
    private var value: Value?

    init(_ value: Value) { self.value = value }

    func take() -> Value {
        guard let taken = value else { preconditionFailure("a value was handed over twice") }
        value = nil
        return taken
    }
}
