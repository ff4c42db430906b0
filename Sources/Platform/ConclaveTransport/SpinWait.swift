/// Decides whether an event loop spins briefly instead of sleeping.
///
/// Sleeping and waking up takes about as long as a client on the same machine needs to send its next request. The loop
/// spins only if its second-to-last wait was that short. That wait is the better predictor, because waits for a client
/// and waits for the disk often alternate.
///
/// - Source: Karlin, Li, Manasse, Owicki: Empirical Studies of Competitive Spinning (SOSP 1991).
package struct SpinWait {
    /// The longest time that a loop spins.
    package static let nanoseconds: Int64 = 60_000
    private static let longestRest = 256

    private var wereShort = (beforeLast: false, last: false)
    /// The backoff after a spin that found no work, because the awaited thread may need this processor. `rest` is the
    /// number of waits that must still sleep, and `nextRest` is the backoff after the next failed spin.
    private var rest = 0
    private var nextRest = 1

    package init() {}

    package var staysAwake: Bool { wereShort.beforeLast && rest == 0 }

    package mutating func waited(nanoseconds: Int64) {
        let isShort = nanoseconds < Self.nanoseconds
        if !staysAwake {
            rest = max(0, rest - 1)
        } else if isShort {
            nextRest = max(1, nextRest - 1 - nextRest / 8)
        } else {
            (rest, nextRest) = (nextRest, min(Self.longestRest, nextRest * 4))
        }
        wereShort = (wereShort.last, isShort)
    }
}
