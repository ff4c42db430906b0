import ConclaveCore
import ConclaveSystem
import Synchronization

/// Prints the warnings and errors of clients that have no instruments, with repeats limited by a ``WarningLimiter``.
package final class WarningLog: Sendable {
    /// The log that all clients in the process share.
    ///
    /// The first line starts a thread that does the writing. A caller waits for at most 20 ms until its line is
    /// written, so that the line precedes a crash, and does not wait at all while standard error is stalled.
    package static let standardError: WarningLog = WarningLog { line in writer?.perform { StandardError.write(line) } }

    private static let writer: TimeLimitedWorker? = {
        StandardError.beforeExit {
            WarningLog.standardError.flush()
            WarningLog.writer?.waitUntilIdle(limitMilliseconds: 250)
        }
        // If no thread can be started, there is no safe way to say so.
        return try? TimeLimitedWorker(name: "warnings", limitMilliseconds: 20)
    }()

    private let limiter: Mutex<WarningLimiter>
    private let output: @Sendable (String) -> Void

    /// - Parameter output: receives the lines, one at a time.
    package init(window: Duration = WarningLimiter.window, output: @escaping @Sendable (String) -> Void) {
        limiter = Mutex(WarningLimiter(window: window))
        self.output = output
    }

    /// Prints a line if its level is at least `warning`; see ``WarningLimiter/line(_:topic:_:now:)``.
    package func write(_ level: EventLevel, topic: some Hashable, _ text: @autoclosure () -> String) {
        guard level >= .warning else { return }
        let text = text()
        let releaseTime = limiter.withLock { limiter -> Instant? in
            let now = SystemClock.now()
            release(from: &limiter, ifDueAt: now)
            let hasTimer = limiter.releaseTime != nil
            if let line = limiter.line(level, topic: topic, text, now: now) { output(line) }
            return hasTimer ? nil : limiter.releaseTime
        }
        guard let releaseTime else { return }
        Task.detached { [self] in
            while case let now = SystemClock.now(), now < releaseTime {
                // The sleep throws only on cancellation, and nothing cancels this task.
                try? await Task.sleep(for: releaseTime.duration(since: now))
            }
            limiter.withLock { release(from: &$0, ifDueAt: releaseTime) }
        }
    }

    /// Prints the lines that are held back, because the process is exiting.
    private func flush() { limiter.withLock { release(from: &$0, ifDueAt: .distantFuture) } }

    private func release(from limiter: inout WarningLimiter, ifDueAt now: Instant) {
        guard let time = limiter.releaseTime, time <= now else { return }
        for line in limiter.releaseHeldLines() { output(line) }
    }
}
