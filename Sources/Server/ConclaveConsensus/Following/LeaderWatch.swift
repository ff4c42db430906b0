import ConclaveCore

/// A learner's side of the heartbeats: it counts those of its leader that stay away, and knows when to give a sign of life itself.
struct LeaderWatch: Sendable {
    /// The time between two heartbeats of the leader; 0 if it promises none.
    var beatMilliseconds: Int64 = 0
    /// The leader answers pulses, so it can be watched while it has nothing to say on the quorum port.
    var answersPulses = false
    private var missedBeats = 0
    /// When the leader was heard, or the last beat stayed away.
    private var countedAt: Instant
    private var answeredAt: Instant
    /// The last byte on the quorum port, or the end of work that kept this server from listening.
    private(set) var silentSince: Instant
    /// Nothing is read from the connection at the moment, because the disk is behind.
    private(set) var isPaused = false

    init(now: Instant) { (countedAt, answeredAt, silentSince) = (now, now, now) }

    /// When the next heartbeat is missing.
    func nextBeat(isServing: Bool) -> Instant {
        guard beatMilliseconds > 0, isServing || answersPulses else { return .distantFuture }
        return countedAt.advanced(byMilliseconds: beatMilliseconds)
    }

    /// When the leader must hear of this learner although no PING has come: it may be behind a long packet, or not be read.
    var nextSignOfLife: Instant {
        beatMilliseconds > 0 ? answeredAt.advanced(byMilliseconds: 2 * beatMilliseconds) : .distantFuture
    }

    mutating func heard(now: Instant) { (missedBeats, countedAt) = (0, now) }

    mutating func received(now: Instant) { (missedBeats, countedAt, silentSince) = (0, now, now) }

    mutating func restartTimeout(now: Instant) { silentSince = now }

    mutating func pause() { isPaused = true }

    mutating func resume(now: Instant) {
        isPaused = false
        received(now: now)
    }

    mutating func answered(now: Instant) { answeredAt = now }

    /// - Returns: how many beats in a row have stayed away.
    mutating func missed(now: Instant) -> Int {
        (missedBeats, countedAt) = (missedBeats + 1, now)
        return missedBeats
    }
}
