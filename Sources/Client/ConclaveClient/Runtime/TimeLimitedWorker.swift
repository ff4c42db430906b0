import ConclaveSystem
import Synchronization

/// Runs blocking jobs in order on a thread of its own, so that a stalled disk delays their caller only briefly.
final class TimeLimitedWorker: Sendable {
    /// Jobs beyond this many waiting ones are dropped.
    private static let queueLimit = 1_024

    private let jobs = BlockingQueue<@Sendable () -> Void>(limit: queueLimit)
    private let unfinishedCount = Atomic(0)
    private let limitMilliseconds: Int

    init(name: String, limitMilliseconds: Int) throws(SystemError) {
        self.limitMilliseconds = limitMilliseconds
        _ = try ThreadHandle(name: name) { [jobs] in
            while case let batch = jobs.receive(), !batch.isEmpty { for job in batch { job() } }
        }
    }

    deinit { jobs.close() }

    /// Queues a job, and blocks until it has run or the time limit has passed. The call does not block at all while an
    /// earlier job is overdue. Calls must not overlap.
    func perform(_ job: @escaping @Sendable () -> Void) {
        let isStalled = unfinishedCount.add(1, ordering: .acquiring).oldValue > 0
        let isQueued = jobs.send {
            job()
            self.unfinishedCount.subtract(1, ordering: .releasing)
        }
        if !isQueued { unfinishedCount.subtract(1, ordering: .relaxed) }
        if !isStalled { waitUntilIdle(limitMilliseconds: limitMilliseconds) }
    }

    /// Blocks until all queued jobs have run or the time limit has passed.
    func waitUntilIdle(limitMilliseconds: Int) {
        for _ in 0..<limitMilliseconds {
            if unfinishedCount.load(ordering: .acquiring) == 0 { return }
            ThreadHandle.pause(milliseconds: 1)
        }
    }
}
