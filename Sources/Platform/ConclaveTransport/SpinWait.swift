/// Decides whether a loop stays awake for a moment instead of sleeping.
///
/// Falling asleep and being woken takes about as long as a client on the same machine needs for its next request. A loop stays awake
/// only where the wait before the last was that short: waits for a client and for the disk often take turns.
///
/// - Source: Karlin, Li, Manasse, Owicki: Empirical Studies of Competitive Spinning (SOSP 1991).
package struct SpinWait {
    /// How long a loop stays awake at the most.
    package static let nanoseconds: Int64 = 60_000
    private static let longestRest = 256

    private var wereShort = (beforeLast: false, last: false)
    /// Waits that are slept through in any case, now and after the next spin in vain: whoever is awaited may need this processor.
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
