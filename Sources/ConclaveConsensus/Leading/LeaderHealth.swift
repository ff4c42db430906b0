import ConclaveCore

/// Tells a leader, by counting heartbeats, that its own disk, network or processor has failed.
struct LeaderHealth: Sendable {
    private let beatMilliseconds: Int64
    private(set) var nextBeat: Instant
    /// How far the own log was durable at the last beat.
    private var lastSynced = Zxid.zero
    /// Beats in a row at which the own disk had not got on, although those of a quorum had.
    private var stalledBeats = 0
    var starvation = Starvation()

    init(beatMilliseconds: Int64) {
        self.beatMilliseconds = beatMilliseconds
        nextBeat = beatMilliseconds > 0 ? .start : .distantFuture
    }

    mutating func beat(synced: Zxid, committed: Zxid, now: Instant) {
        nextBeat = now.advanced(byMilliseconds: beatMilliseconds)
        stalledBeats = synced >= committed ? 0 : synced == lastSynced ? stalledBeats + 1 : 1
        lastSynced = synced
    }

    /// Why another server should lead, if a fault has lasted for `limit` beats.
    func fault(limit: Int, hearsQuorum: Bool) -> (reason: String, isStarved: Bool)? {
        let time = Int64(limit) * beatMilliseconds
        if stalledBeats >= limit {
            return ("the disk has not synced for \(time) ms, while those of the others have", false)
        }
        if !hearsQuorum { return ("quorum lost: no quorum was heard for \(time) ms", false) }
        guard starvation.milliseconds > time / 4 * 3 else { return nil }
        return ("CPU starvation: it got hardly any processor time for \(starvation.milliseconds) ms", true)
    }
}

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

    /// For how long it has starved. A single wait does not count, however long: the whole machine may have paused.
    var milliseconds: Int64 { hasBeenWell && row.beats > 1 ? row.milliseconds : 0 }
}
