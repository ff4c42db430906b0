import ConclaveClient
import ConclaveCore

/// Paces a loop that reads a node, writes it on the condition that it is unchanged, and retries after a conflict.
///
/// ```swift
/// var backoff = ConflictBackoff(on: client.runtime)
/// while true {
///     let node = try await client.data(at: path)
///     backoff.willWrite(with: client)
///     if try await replace(node) { return }
///     await backoff.conflicted()
/// }
/// ```
///
/// Each round of a race has one winner, so `n` clients that retry at once send `n²` requests. In a small race that is
/// still the fastest and fairest way, because a client that pauses is overtaken again and again by one that does not.
/// The zxids tell the two cases apart. Every write gets one, even if it is refused, so their difference between the
/// read and the refusal is an upper bound on the rivals in that round. The pauses are random, and are measured in
/// durations of the lost attempt, which fits both a local server and a distant or slow ensemble.
package struct ConflictBackoff {
    /// The rule, without the clock.
    struct Race {
        let isHot: Bool
        private(set) var conflicts = 0
        /// The most writes that one round has had.
        private var peak = 0
        private var rounds = 1

        init(isHot: Bool) { self.isHot = isHot }

        /// Records a lost round that had this many writes and took this long, and returns the longest pause.
        ///
        /// A race is over after as many rounds as it has rivals, so no pause is much longer. Writes to other nodes have
        /// zxids too, and therefore the pauses begin late and short however many writes there were.
        mutating func lost(among writes: Int, in round: Duration) -> Duration {
            (conflicts, peak) = (conflicts + 1, max(peak, writes))
            let least =
                isHot && conflicts > 1 ? Duration.microseconds(min(500 << min(conflicts - 2, 7), 50_000)) : .zero
            // In a tight loop the winners come back while the losers pause, so a round shows only some of the rivals.
            let small = RecipeLimits.smallRace.value
            let excess = isHot ? 4 * (peak - small * 2 / 3) : peak - small
            guard conflicts > 2, excess > 0 else { return least }
            rounds = min(4 * rounds, excess)
            return max(least, round * rounds)
        }
    }

    /// A call with a timeout pauses for at most this fraction of it, so that it keeps trying until its deadline.
    private static let pausesPerTimeout = 16

    private let runtime: any ClientRuntime
    private var race: Race
    private var attemptStart: Instant
    private var read: (client: ZooKeeperClient, zxid: Zxid)?

    /// Creates the backoff immediately before the first attempt.
    ///
    /// - Parameter isHot: whether clients write the node in a tight loop, so that its throughput counts for more than
    ///   the wait of a single call. Such writers pause for up to 50 ms even in a small race.
    package init(on runtime: any ClientRuntime, isHot: Bool = false) {
        (self.runtime, attemptStart) = (runtime, runtime.now)
        race = Race(isHot: isHot)
    }

    package var conflicts: Int { race.conflicts }

    /// Records that the attempt has read what its write depends on.
    package mutating func willWrite(with client: ZooKeeperClient) { read = (client, client.lastZxidSeen) }

    /// Records that the attempt has lost, and returns when the next one is due.
    ///
    /// - Parameter timeout: the timeout of the call, if it has one.
    package mutating func conflicted(timeout: Duration? = nil) async {
        let writes = read.take().map { Int(Int32(clamping: $0.client.lastZxidSeen.rawValue &- $0.zxid.rawValue)) }
        let ceiling = Duration.seconds(RecipeLimits.conflictPauseSeconds.value)
        let longest = min(
            race.lost(among: writes ?? 0, in: runtime.now.duration(since: attemptStart)), ceiling,
            timeout.map { $0 / Self.pausesPerTimeout } ?? ceiling)
        // The sleep throws only on cancellation, which the caller's next request reports.
        if longest > .zero { try? await runtime.sleep(for: longest * Int(runtime.random() % 1_024) / 1_024) }
        attemptStart = runtime.now
    }
}
