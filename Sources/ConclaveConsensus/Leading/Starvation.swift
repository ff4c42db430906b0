import ConclaveCore

/// Tells when a leader gets so little processor time that it can send heartbeats, and hardly anything else.
///
/// It goes by the time for which the thread was ready and not run. Late beats would also blame a leader that has much work, and
/// the next one would have the same work.
struct Starvation: Sendable {
    private var last: (at: Instant, waitedMilliseconds: Int64)?
    /// Beats in a row between which the thread did nothing but wait, and their time.
    private var row: (beats: Int, milliseconds: Int64) = (0, 0)
    private var goodBeats = 0
    /// A leader that starves from its start stays: the change has not helped, so the others are no better off.
    private var hasBeenWell = false

    /// - Parameter waited: all the time that the thread has waited for a processor.
    mutating func beat(now: Instant, waitedMilliseconds waited: Int64) {
        guard let before = exchange(&last, with: (now, waited)) else { return }
        let (time, lost) = (now.milliseconds(since: before.at), waited - before.waitedMilliseconds)
        row = 20 * lost >= 19 * time ? (row.beats + 1, row.milliseconds + time) : (0, 0)
        goodBeats = 2 * lost < time ? goodBeats + 1 : 0
        if goodBeats >= EnsembleOptions.beatsPerTimeout { hasBeenWell = true }
    }

    /// For how long it has starved. A single wait does not count, however long: the whole machine may have stood still.
    var milliseconds: Int64 { hasBeenWell && row.beats > 1 ? row.milliseconds : 0 }
}
