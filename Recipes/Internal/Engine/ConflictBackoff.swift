import ConclaveClient
import ConclaveCore

/// Paces a loop that reads a node, writes it on the condition that it is unchanged, and retries after a conflict.
///
/// ```swift
/// var backoff = ConflictBackoff(on: client.runtime)
/// while true {
///     let node = try await client.data(at: path, consistency: backoff.consistency)
///     if try await replace(node) { return }
///     await backoff.conflicted()
/// }
/// ```
///
/// Each round of a race has one winner, so `n` clients that retry at once send `n²` requests. The first two retries
/// are immediate, which is all that three contenders need. The next three follow short random pauses, which leave the
/// node hardly any idle time and are enough for ten. A client that is still losing is in a crowd, which only long
/// pauses spread out. Each bound is a multiple of the time that the lost attempt took, which makes it fit both a local
/// server and a distant or slow ensemble. A client of a small fleet can lose as often by bad luck, so no pause exceeds
/// 50 ms until the call has waited for twice as long as the pause.
package struct ConflictBackoff {
    /// How many conflicts are followed by no pause.
    static let immediateRetries = 2
    /// The bounds of the pauses that follow, in durations of the lost attempt. The last one repeats.
    private static let pauses = [4, 4, 4, 64, RecipeLimits.conflictPauseAttempts.value]
    /// The longest pause of a call that has not waited long yet.
    private static let earlyCeiling = Duration.milliseconds(50)
    /// A call with a timeout pauses for at most this fraction of it, so that it keeps trying until its deadline.
    private static let pausesPerTimeout = 16

    package private(set) var conflicts = 0
    private let runtime: any ClientRuntime
    private let start: Instant
    private var attemptStart: Instant

    /// Creates the backoff immediately before the first attempt.
    package init(on runtime: any ClientRuntime) {
        (self.runtime, start) = (runtime, runtime.now)
        attemptStart = start
    }

    /// How the next attempt should read the node.
    ///
    /// While a rival writes without a break, an ordinary read mostly returns a version that the rival's next write,
    /// already on its way to the disk, replaces. A linearizable read waits for that write and is answered together
    /// with it, so the reader writes first. It costs a request more, so only a client that has paused in vain uses it.
    package var consistency: ReadConsistency { conflicts > Self.immediateRetries + 2 ? .latest : .sequential }

    /// Records that the attempt has lost, and returns when the next one is due.
    ///
    /// - Parameter timeout: the timeout of the call, if it has one.
    package mutating func conflicted(timeout: Duration? = nil) async {
        conflicts += 1
        let attempt = runtime.now.duration(since: attemptStart)
        let longest = Self.longestPause(
            afterConflicts: conflicts, attempt: attempt, waited: runtime.now.duration(since: start), timeout: timeout)
        // The sleep throws only on cancellation, which the caller's next request reports.
        if longest > .zero { try? await runtime.sleep(for: longest * Int(runtime.random() % 1_024) / 1_024) }
        attemptStart = runtime.now
    }

    /// Returns the bound of the random pause after `count` conflicts, of which the last has taken `attempt`.
    static func longestPause(afterConflicts count: Int, attempt: Duration, waited: Duration, timeout: Duration?)
        -> Duration
    {
        guard count > immediateRetries else { return .zero }
        let attempts = pauses[min(count - immediateRetries, pauses.count) - 1]
        let ceiling = min(max(earlyCeiling, waited / 2), .seconds(RecipeLimits.conflictPauseSeconds.value))
        return min(attempt * attempts, ceiling, timeout.map { $0 / pausesPerTimeout } ?? ceiling)
    }
}
