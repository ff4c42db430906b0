import ConclaveCore

/// Computes the exponential backoff between connection attempts.
///
/// The first round through all servers has no delay, so that losing one server costs only one attempt. After each
/// failed round the delay doubles, from 50 ms up to one second. Each delay is drawn at random from the upper half of
/// its range, so that the clients of a failed server do not all reconnect at the same time.
package struct Backoff: Equatable, Sendable {
    package static let firstMilliseconds: Int64 = 50
    package static let maximumMilliseconds: Int64 = 1_000
    /// A connection that lasted at least this long counts as a success and resets the backoff.
    package static let stableAfterMilliseconds: Int64 = 1_000

    /// Failed attempts since the last success.
    package private(set) var failures = 0

    package init() {}

    package mutating func failed() { failures = min(failures + 1, 1 << 20) }

    /// Records a lost connection that had been open for `lived` milliseconds.
    package mutating func lost(after lived: Int64) {
        failures = lived >= Self.stableAfterMilliseconds ? 0 : failures + 1
    }

    /// Returns the delay before the next attempt in milliseconds, or 0 to connect immediately.
    package func delay(hosts: Int, using random: inout SeededRandom) -> Int64 {
        let rounds = failures / max(hosts, 1)
        // Only the first attempt of a round waits.
        guard rounds > 0, failures % max(hosts, 1) == 0 else { return 0 }
        let doubled = Self.firstMilliseconds << Int64(min(rounds - 1, 16))
        let range = min(doubled, Self.maximumMilliseconds)
        return range / 2 + Int64.random(in: 0...(range / 2), using: &random)
    }
}
