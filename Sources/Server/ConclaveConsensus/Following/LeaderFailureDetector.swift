import ConclaveCore

/// A learner's failure detector. It counts the leader's missed heartbeats, and schedules the learner's own heartbeats.
struct LeaderFailureDetector: Sendable {
    /// The time between two heartbeats of the leader; 0 if it promises none.
    var beatMilliseconds: Int64 = 0
    /// Whether the leader answers pulses on the election port, so that it can be monitored while the quorum port is
    /// silent.
    var answersPulses = false
    /// The ``PingLag`` of the latest PING.
    var lagMilliseconds: Int64 = 0
    private var missedBeats = 0
    /// When the leader was last heard, or when the last missed heartbeat was counted.
    private var countedAt: Instant
    private var answeredAt: Instant
    /// When the last byte arrived on the quorum port, or when this server finished work that kept it from reading.
    private(set) var silentSince: Instant
    /// Nothing is read from the connection at the moment, because the disk is behind.
    private(set) var isPaused = false

    init(now: Instant) { (countedAt, answeredAt, silentSince) = (now, now, now) }

    /// Returns the time at which the next heartbeat counts as missed.
    func nextBeat(isServing: Bool) -> Instant {
        guard beatMilliseconds > 0, isServing || answersPulses else { return .distantFuture }
        return countedAt.advanced(byMilliseconds: beatMilliseconds)
    }

    /// When the learner must send a heartbeat although no PING has arrived. The PING may be queued behind a long
    /// packet, or reading may be paused.
    var nextOwnHeartbeat: Instant {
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

    /// Counts a missed heartbeat, and returns how many have been missed in a row.
    mutating func missed(now: Instant) -> Int {
        (missedBeats, countedAt) = (missedBeats + 1, now)
        return missedBeats
    }
}
