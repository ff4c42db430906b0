import Synchronization

/// A work item submitted to an event loop.
typealias Work = @Sendable () -> Void

/// The queue of work that other threads submit to an event loop. The loop keeps it under a lock.
///
/// The phases are running, stopping and ended. Work is accepted in every phase and runs exactly once; see
/// ``EventLoop/shutdown()``.
struct Inbox {
    enum Phase { case running, stopping, ended }

    /// What the caller must do after changing the inbox: nothing, wake the loop, or start a thread to run work that
    /// arrived after the loop ended.
    enum FollowUp { case nothing, wake, runLateWork }

    private(set) var phase = Phase.running
    private var items: [Work] = []
    /// The loop waits, or is about to, and has not been woken since.
    private var isAsleep = false
    /// Whether a temporary thread is running work that arrived after the loop ended.
    private var isRunningLateWork = false
    private var endWaiters: [CheckedContinuation<Void, Never>] = []

    mutating func add(_ work: @escaping Work) -> FollowUp {
        items.append(work)
        return followUpAfterChange()
    }

    mutating func stop() -> FollowUp {
        guard phase == .running else { return .nothing }
        phase = .stopping
        return followUpAfterChange()
    }

    private mutating func followUpAfterChange() -> FollowUp {
        if phase == .ended {
            guard !isRunningLateWork else { return .nothing }
            isRunningLateWork = true
            return .runLateWork
        }
        guard isAsleep else { return .nothing }
        isAsleep = false
        return .wake
    }

    /// Marks the loop as awake and moves all queued work into `batch`. `batch` must be empty, and the inbox reuses its
    /// storage.
    mutating func take(into batch: inout [Work]) {
        isAsleep = false
        guard !items.isEmpty else { return }
        swap(&items, &batch)
    }

    var isEmpty: Bool { items.isEmpty }

    /// Marks the loop as asleep. Returns `false` instead if work is queued or the loop is stopping.
    mutating func fallAsleep() -> Bool {
        guard items.isEmpty, phase == .running else { return false }
        isAsleep = true
        return true
    }

    /// Returns work that the loop took but did not run to the front of the queue.
    mutating func putBack(_ work: [Work]) { items.insert(contentsOf: work, at: 0) }

    /// Marks the loop as ended. Returns the tasks waiting for that, and whether a temporary thread must run leftover
    /// work.
    mutating func end() -> (waiters: [CheckedContinuation<Void, Never>], followUp: FollowUp) {
        phase = .ended
        let waiters = endWaiters
        endWaiters = []
        return (waiters, items.isEmpty ? .nothing : followUpAfterChange())
    }

    /// Registers a task that waits for the loop to end. Returns `false` if the loop has already ended.
    mutating func awaitEnd(_ waiter: CheckedContinuation<Void, Never>) -> Bool {
        guard phase != .ended else { return false }
        endWaiters.append(waiter)
        return true
    }

    /// Gives the temporary thread its next batch of late work. Returns `false` if there is none, and the thread must
    /// then exit.
    mutating func takeLateWork(into batch: inout [Work]) -> Bool {
        guard !items.isEmpty else {
            isRunningLateWork = false
            return false
        }
        swap(&items, &batch)
        return true
    }
}
