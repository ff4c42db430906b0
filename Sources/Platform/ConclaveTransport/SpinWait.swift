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
    private static let backoffLimit = 256

    private var wereShort = (beforeLast: false, last: false)
    /// The backoff after a spin that found no work, because the awaited thread may need this processor. `backoff` is the
    /// number of waits that must still sleep, and `nextBackoff` is the backoff after the next failed spin.
    private var backoff = 0
    private var nextBackoff = 1

    package init() {}

    package var shouldSpin: Bool { wereShort.beforeLast && backoff == 0 }

    package mutating func waited(nanoseconds: Int64) {
        let isShort = nanoseconds < Self.nanoseconds
        if !shouldSpin {
            backoff = max(0, backoff - 1)
        } else if isShort {
            nextBackoff = max(1, nextBackoff - 1 - nextBackoff / 8)
        } else {
            (backoff, nextBackoff) = (nextBackoff, min(Self.backoffLimit, nextBackoff * 4))
        }
        wereShort = (wereShort.last, isShort)
    }
}
