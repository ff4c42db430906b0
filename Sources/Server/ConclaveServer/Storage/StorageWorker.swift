import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveSystem
import Synchronization

/// The two threads that use the disk: one for the log, one for background jobs. Each works in the order in which it is asked.
///
/// Whatever they find out they report. The first error ends both; it is the last report, made when neither touches a file any more.
final class StorageWorker: Sendable {
    enum Report: Sendable {
        /// - Parameter microseconds: how long it took.
        case done(StorageReport, microseconds: Int64)
        case failed(StorageError)
        case stopped
    }

    /// A batch and the end of a file; a slice of a snapshot, a part of a history and a purge: never more at once, with some room.
    private let log = BlockingQueue<StorageRequest>(limit: 64)
    private let backgroundJobs = BlockingQueue<StorageRequest>(limit: 64)
    private let gate: FaultGate
    private let room: SnapshotRoom
    private let report: @Sendable (Report) -> Void
    private let threads = Mutex<[ThreadHandle]>([])
    /// Asking for room takes it for a moment, and descriptors too. The log must not need either just then.
    private let roomLock = Mutex(())
    private let isOver = Atomic(false)
    /// How the thread has ended that was the first to.
    private let firstEnd = Mutex<Report?>(nil)

    /// Starts the threads.
    init(
        _ performer: StoragePerformer<FileDisk>, room: SnapshotRoom, gate: FaultGate,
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
        precondition(isTaken || hasEnded, "more requests for the disk than can be under way")
    }

    /// Drops what has been ordered and reports `.stopped`; the files stay as they are.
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
        _ name: String, _ performer: Handover<StoragePerformer<FileDisk>>, _ requests: BlockingQueue<StorageRequest>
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

    private func run(_ initial: consuming StoragePerformer<FileDisk>, _ requests: BlockingQueue<StorageRequest>)
        -> Report
    {
        var performer = initial
        do throws(StorageError) {
            while case var batch = requests.receive(), !batch.isEmpty, gate.passDisk() {
                while !batch.isEmpty, gate.passDisk(), !isOver.load(ordering: .relaxed) {
                    let start = SystemClock.now()
                    let isLast = if case .close = batch[0] { true } else { false }
                    // The request is gone before its report, so that the machine can use its memory again.
                    let outcome = try perform(batch.removeFirst(), &performer)
                    if let outcome {
                        report(
                            .done(outcome, microseconds: (SystemClock.now().nanoseconds - start.nanoseconds) / 1_000))
                    }
                    if isLast { return .stopped }
                }
            }
            performer.store.letGo()
            return .stopped
        } catch {
            return .failed(error)
        }
    }

    private func perform(_ request: StorageRequest, _ performer: inout StoragePerformer<FileDisk>) throws(StorageError)
        -> StorageReport?
    {
        if let postponed = shortage(request) { return postponed }
        if request.isBackground { return try performer.perform(request) }
        return try roomLock.withLock { _ throws(StorageError) in try performer.perform(request) }
    }

    /// A snapshot that has no room does not begin.
    private func shortage(_ request: StorageRequest) -> StorageReport? {
        guard let (bytes, serial) = request.neededRoom,
            let missing = gate.shortage ?? roomLock.withLock({ _ in room.shortage(for: Int64(bytes)) })
        else { return nil }
        return .snapshot(.postponed(missing), serial: serial)
    }
}

/// Moves a value into a thread's closure once.
// SAFETY: Whoever made the value only hands it over, and only the new thread takes it, after it was stored.
private final class Handover<Value>: @unchecked Sendable {
    private var value: Value?

    init(_ value: Value) { self.value = value }

    func take() -> Value {
        guard let taken = value else { preconditionFailure("a value was handed over twice") }
        value = nil
        return taken
    }
}
