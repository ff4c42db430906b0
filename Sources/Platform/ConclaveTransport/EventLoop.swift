import ConclaveCore
import ConclaveSystem
import Synchronization

/// One thread that waits for descriptors, timers and work from other threads, and does one thing at a time.
///
/// The members in the section "On the loop" trap if they are called from another thread.
///
/// Each turn of the loop first waits, and then handles, in this order:
/// 1. up to 256 ready descriptors, whose handlers each do a bounded amount of work;
/// 2. up to 1,024 timers that are due;
/// 3. up to 1,024 submitted work items, but none that this turn has submitted;
/// 4. the hooks;
/// 5. the output that connections have buffered.
///
/// If work is left over, the next turn starts without waiting.
///
/// The thread keeps the loop alive until ``shutdown()``.
package final class EventLoop: Sendable {
    package let name: String
    private let inbox = Mutex(Inbox())
    /// The thread that may touch `state`, 0 if there is none.
    private let owner = Atomic<UInt>(0)
    // SAFETY: Between `init` and `deinit`, only the thread in `owner` uses `state`, as `onLoop` checks. Ownership
    // passes between threads under the inbox lock.
    nonisolated(unsafe) private let state: LoopState
    private let waker: EventWakeup
    private let thread = Mutex<ThreadHandle?>(nil)

    static let workPerTurn = 1_024
    static let timersPerTurn = 1_024

    /// Starts the thread. The name is seen in debuggers and `top -H`, cut at 15 bytes on Linux.
    package init(name: String) throws(ZooKeeperError) {
        self.name = name
        do throws(SystemError) {
            state = try LoopState()
        } catch {
            throw ZooKeeperError(.systemError, message: "cannot start event loop \(name)", underlying: error)
        }
        waker = state.poller.waker
        do throws(SystemError) {
            let handle = try ThreadHandle(name: name) { [self] in run() }
            thread.withLock { $0 = handle }
        } catch {
            throw ZooKeeperError(.systemError, message: "cannot start event loop \(name)", underlying: error)
        }
    }

    // MARK: From any thread

    /// Runs `work` on the loop exactly once, in the order of submission. Costs a system call only if the loop is
    /// asleep.
    package func submit(_ work: @escaping @Sendable () -> Void) { add(work) }

    /// Runs `body` on the loop and returns its result. Ignores cancellation.
    package func perform<R: Sendable, E: Error>(
        _ body: @escaping @Sendable () throws(E) -> R
    ) async throws(E) -> R {
        let result: Result<R, E> = await withCheckedContinuation { waiter in
            submit { waiter.resume(returning: Result { () throws(E) in try body() }) }
        }
        return try result.get()
    }

    /// Whether the caller runs on the loop.
    package var isCurrent: Bool { owner.load(ordering: .relaxed) == ThreadHandle.currentID }

    /// Ends the loop after its current turn; may be called repeatedly and from the loop itself.
    ///
    /// The loop then calls `abandoned()` on the handlers of all watched descriptors, so that connections and listeners
    /// close. It drops the timers without running them, runs the work submitted so far, and ends its thread. Work
    /// submitted later still runs, one item at a time, on a short-lived thread that counts as the loop. Such work
    /// cannot watch descriptors, and its timers never fire.
    package func shutdown() {
        perform(inbox.withLock { $0.stop() })
    }

    /// Blocks until the thread has ended. Do not call this on the loop itself. In a task, use ``ended()`` instead.
    package func join() {
        precondition(!isCurrent, "event loop \(name) cannot wait for its own end")
        let handle = thread.withLock { $0 }
        handle?.join()
    }

    /// Returns when the loop has ended.
    package func ended() async {
        await withCheckedContinuation { waiter in
            if !inbox.withLock({ $0.awaitEnd(waiter) }) { waiter.resume() }
        }
    }

    // MARK: On the loop

    /// The time at which the current turn finished waiting.
    package var now: Instant { onLoop.now }

    /// Makes the loop spin instead of sleeping between events that follow each other closely; see ``SpinWait``.
    package func enableSpinWait() { onLoop.spinWait = SpinWait() }

    /// Calls `handler` whenever the descriptor is ready. The loop retains the handler until ``remove(_:)``.
    ///
    /// Throws the poller's error, or ECANCELED if the loop is shutting down.
    package func watch(
        _ descriptor: FileDescriptor, for interest: Interest, handler: any ReadinessHandler
    ) throws(SystemError) -> WatchToken {
        let state = onLoop
        guard !state.isEnding else { throw SystemError("watch", errno: .cancelled) }
        let token = state.watches.add(descriptor, interest: interest, handler: handler)
        do throws(SystemError) {
            try state.poller.add(descriptor, key: token.key, interest: interest)
        } catch {
            _ = state.watches.remove(token)
            throw error
        }
        return token
    }

    /// Changes the events that a watch reports. Does nothing if the interest is unchanged or the watch has been
    /// removed.
    package func update(_ token: WatchToken, to interest: Interest) {
        let state = onLoop
        guard let entry = state.watches[token], entry.interest != interest else { return }
        do throws(SystemError) {
            try state.poller.update(entry.descriptor, key: token.key, from: entry.interest, to: interest)
        } catch {
            // Modifying a watch that exists can only fail if its descriptor was closed without remove(_:).
            preconditionFailure("event loop \(name): \(error)")
        }
        state.watches.setInterest(of: token, to: interest)
    }

    /// Removes a watch, if it still exists. The handler gets no more events, not even those already found in this turn.
    /// Call this before closing the descriptor.
    package func remove(_ token: WatchToken) {
        let state = onLoop
        guard let entry = state.watches.remove(token) else { return }
        state.poller.remove(entry.descriptor, interest: entry.interest)
    }

    /// Runs `work` on the loop at `deadline`, or as soon as possible if that has passed. Timers with equal deadlines
    /// run in the order in which they were scheduled.
    @discardableResult
    package func schedule(at deadline: Instant, _ work: @escaping () -> Void) -> TimerToken {
        onLoop.timers.add(at: deadline, work)
    }

    /// Cancels a timer and releases its closure.
    package func cancel(_ token: TimerToken) {
        onLoop.timers.cancel(token)
    }

    /// Runs `hook` at the end of every turn, before connections send their buffered output. Hooks run in the order in
    /// which they were added.
    @discardableResult
    package func beforeWaiting(_ hook: @escaping () -> Void) -> HookToken { onLoop.hooks.add(hook) }

    package func remove(_ token: HookToken) { onLoop.hooks.remove(token) }

    /// Calls the handler once at the end of this turn, after the hooks. A handler that is added from such a call runs
    /// at the end of the next turn.
    func atTurnEnd(_ handler: any TurnEndHandler) { onLoop.turnEnd.append(handler) }

    /// Receives into the loop's shared 256 KiB buffer, and calls `body` if any bytes arrived. `body` must not call this
    /// method again.
    package func receive(from socket: Socket, _ body: (Span<UInt8>) -> Void) -> TransferResult {
        onLoop.receiveBuffer.receive(from: socket, body)
    }

    /// Returns an empty output buffer, reusing pooled storage if there is any; see ``SpareBuffers``.
    func takeSpareBuffer() -> [UInt8] { onLoop.spareBuffers.take() }

    func giveSpareBuffer(_ buffer: consuming [UInt8]) { onLoop.spareBuffers.give(buffer) }

    /// Whether a handler watches the descriptor, and will therefore close it. This searches all watches.
    package func isWatching(_ descriptor: FileDescriptor) -> Bool {
        onLoop.watches.tokens.contains { onLoop.watches[$0]?.descriptor == descriptor }
    }

    /// How many descriptors are watched and how many timers wait; for tests and statistics.
    package var load: (watches: Int, timers: Int) { (onLoop.watches.count, onLoop.timers.count) }

    private var onLoop: LoopState {
        precondition(isCurrent, "not on event loop \(name)")
        return state
    }

    // MARK: The thread

    private func add(_ work: @escaping Work) {
        perform(inbox.withLock { $0.add(work) })
    }

    private func perform(_ followUp: Inbox.FollowUp) {
        switch followUp {
        case .nothing: break
        case .wake: waker.signal()
        case .runLateWork: startLateWork()
        }
    }

    private func run() {
        owner.store(ThreadHandle.currentID, ordering: .relaxed)
        let state = state
        var isRunning = true
        while isRunning {
            if state.hasWork { state.wait(mayWait: false) } else { wait() }
            isRunning = inbox.withLock { inbox in
                if state.batch.isEmpty { inbox.take(into: &state.batch) }
                return inbox.phase == .running
            }
            state.dispatchEvents()
            state.runTimers(limit: Self.timersPerTurn)
            runBatch(limit: Self.workPerTurn)
            state.endTurn()
        }
        end()
    }

    private func wait() {
        guard let spinWait = state.spinWait else { return state.wait(mayWait: inbox.withLock { $0.fallAsleep() }) }
        let begin = SystemClock.now()
        if !spinWait.shouldSpin || !state.spin(from: begin, hasSubmittedWork: { inbox.withLock { !$0.isEmpty } }) {
            state.wait(mayWait: inbox.withLock { $0.fallAsleep() })
        }
        state.spinWait?.waited(nanoseconds: state.now.nanoseconds - begin.nanoseconds)
    }

    private func runBatch(limit: Int) {
        let state = state
        let end = state.batchPosition + min(state.batch.count - state.batchPosition, limit)
        while state.batchPosition < end {
            let work = state.batch[state.batchPosition]
            state.batchPosition += 1
            work()
        }
        guard state.batchPosition == state.batch.count, end > 0 else { return }
        state.batchPosition = 0
        state.batch.removeAll(keepingCapacity: state.batch.capacity / 16 <= limit)
    }

    private func end() {
        state.abandonAll()
        // Closing connections and running the last work items may submit more work. Run a bounded number of rounds
        // here, and leave the rest to a short-lived thread.
        for _ in 0..<64 {
            inbox.withLock { inbox in
                if state.batch.isEmpty { inbox.take(into: &state.batch) }
            }
            guard state.hasWork else { break }
            runBatch(limit: .max)
            state.endTurn()
        }
        let left = state.takeBatch()
        state.clear()
        owner.store(0, ordering: .relaxed)
        let (waiters, followUp) = inbox.withLock { inbox in
            inbox.putBack(left)
            return inbox.end()
        }
        perform(followUp)
        for waiter in waiters { waiter.resume() }
    }

    /// Runs work submitted after shutdown on a new thread, or on the calling thread if no thread can be created.
    private func startLateWork() {
        do throws(SystemError) {
            _ = try ThreadHandle(name: name) { [self] in runLateWork() }
        } catch {
            runLateWork()
        }
    }

    private func runLateWork() {
        owner.store(ThreadHandle.currentID, ordering: .relaxed)
        while true {
            let hasMore = inbox.withLock { inbox in
                if inbox.takeLateWork(into: &state.batch) { return true }
                owner.store(0, ordering: .relaxed)
                return false
            }
            guard hasMore else { return }
            runBatch(limit: .max)
            state.clear()
        }
    }

    deinit {
        // The poller is closed only now that no thread can submit work, so the waker's descriptor is never written
        // after it is closed.
        state.poller.close()
    }
}
