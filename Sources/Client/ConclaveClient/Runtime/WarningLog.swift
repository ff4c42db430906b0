import ConclaveCore
import ConclaveSystem
import Synchronization

/// Prints the warnings and errors of clients that have no instruments, with repeats limited by a ``WarningLimiter``.
package final class WarningLog: Sendable {
    /// The log that all clients in the process share.
    ///
    /// The first line starts a thread that does the writing. A caller waits for at most 20 ms until its line is
    /// written, so that the line precedes a crash, and does not wait at all while standard error is stalled.
    package static let standardError = WarningLog { line in writer?.perform { StandardError.write(line) } }

    private static let writer: TimeLimitedWorker? = {
        StandardError.beforeExit { WarningLog.writer?.waitUntilIdle(limitMilliseconds: 250) }
        // If no thread can be started, there is no safe way to say so.
        return try? TimeLimitedWorker(name: "warnings", limitMilliseconds: 20)
    }()

    private let limiter = Mutex(WarningLimiter())
    private let output: @Sendable (String) -> Void

    /// - Parameter output: receives the lines, one at a time.
    package init(output: @escaping @Sendable (String) -> Void) { self.output = output }

    /// Prints a line if its level is at least `warning`; see ``WarningLimiter/line(_:topic:_:now:)``.
    package func write(_ level: EventLevel, topic: some Hashable, _ text: @autoclosure () -> String) {
        guard level >= .warning else { return }
        limiter.withLock { limiter in
            if let line = limiter.line(level, topic: topic, text(), now: SystemClock.now()) { output(line) }
        }
    }
}
