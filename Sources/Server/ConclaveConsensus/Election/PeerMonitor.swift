import ConclaveCore
import ConclaveStorage

/// Tracks the listed servers' settings, round-trip times, delays and liveness through pulses, which are heartbeats on
/// the election port.
///
/// Every new connection gets one pulse request. A server that has shown that it supports pulses gets one every two
/// seconds.
package struct PeerMonitor: Sendable {
    private struct Peer: Sendable {
        let id: ServerID
        /// The peer's settings; `nil` until a pulse has arrived on the current connection.
        var settings: MemberSettings?
        /// The peer's settings when they were last compared with this server's, so that a difference is logged only
        /// once.
        var compared: MemberSettings?
        /// The latest round-trip times. The shortest is used, because longer samples include delays other than the
        /// network's.
        var roundTrips: [Int64] = []
        var nextQuestion = Instant.distantFuture
        var owesAnswer = false
        var hasStarved = false
        var report: (delays: PeerHeartbeat.Delays, askedAt: Instant)?
    }

    static let periodMilliseconds: Int64 = 2_000
    private static let sampleCount = 4
    /// The cap on a sample, twice the round trip over a geostationary satellite. Anything longer is a process pause.
    private static let longestRoundTripMilliseconds: Int64 = 1_200
    /// How long after a leader has stepped down for CPU starvation its successors refrain from doing the same.
    private static let starvationMemoryMilliseconds: Int64 = 600_000

    private let own: MemberSettings?
    private var peers: [Peer] = []
    private var starvedUntil = Instant.start
    /// The disk and CPU delays that this server reports in its pulse replies.
    var ownDelays: PeerHeartbeat.Delays?

    init(_ own: MemberSettings?) { self.own = own }

    // MARK: Queries

    /// Returns a server's settings; `nil` if it does not support pulses or has not sent one yet.
    package func settings(of server: ServerID) -> MemberSettings? { peers.first { $0.id == server }?.settings }

    /// The delays in a server's latest answer, and when that answer was asked for; `nil` if it reports none.
    package func report(of server: ServerID) -> (delays: PeerHeartbeat.Delays, askedAt: Instant)? {
        peers.first { $0.id == server }?.report
    }

    /// Returns the round-trip time to a server; 0 if it is unknown.
    package func roundTripMilliseconds(to server: ServerID) -> Int64 {
        peers.first { $0.id == server }.map(Self.roundTrip) ?? 0
    }

    /// Returns the longest round-trip time among the servers that match the predicate.
    package func roundTripMilliseconds(toFarthest isMeant: (ServerID) -> Bool) -> Int64 {
        peers.reduce(0) { isMeant($1.id) ? max($0, Self.roundTrip($1)) : $0 }
    }

    /// Whether this server or another has lately stepped down for lack of processor time.
    package func hasAnyServerStarved(now: Instant) -> Bool { now < starvedUntil || peers.contains(where: \.hasStarved) }

    var nextDeadline: Instant { peers.reduce(.distantFuture) { min($0, $1.nextQuestion) } }

    private static func roundTrip(_ peer: Peer) -> Int64 { peer.roundTrips.min() ?? 0 }

    // MARK: Events

    func question(now: Instant) -> PeerHeartbeat? { pulse(isAnswer: false, stamp: now, now: now) }

    func answer(_ question: PeerHeartbeat, now: Instant) -> PeerHeartbeat? {
        var answer = question.isAnswer ? nil : pulse(isAnswer: true, stamp: question.stamp, now: now)
        answer?.delays = ownDelays
        return answer
    }

    /// Resets a peer's state when its connection ends, because the peer may come back with another release.
    mutating func lost(_ server: ServerID) {
        guard let index = peers.firstIndex(where: { $0.id == server }) else { return }
        (peers[index].settings, peers[index].nextQuestion) = (nil, .distantFuture)
        (peers[index].owesAnswer, peers[index].hasStarved, peers[index].report) = (false, false, nil)
    }

    /// Records that bytes have arrived. On a slow link, the answer to a pulse may wait behind a long message.
    mutating func heard(_ server: ServerID) {
        if let index = peers.firstIndex(where: { $0.id == server }) { peers[index].owesAnswer = false }
    }

    mutating func forget(unless isListed: (ServerID) -> Bool) { peers.removeAll { !isListed($0.id) } }

    mutating func starved(now: Instant) {
        starvedUntil = now.advanced(byMilliseconds: Self.starvationMemoryMilliseconds)
    }

    /// - Returns: the pulse to send back, and any differences in the peer's settings that have not been reported yet.
    mutating func received(
        _ pulse: PeerHeartbeat, from server: ServerID, now: Instant
    ) -> (reply: PeerHeartbeat?, differences: [String]) {
        guard let own else { return (nil, []) }
        let index = peers.firstIndex { $0.id == server } ?? peers.count
        if index == peers.count { peers.append(Peer(id: server)) }
        if peers[index].settings == nil {
            peers[index].nextQuestion = now.advanced(byMilliseconds: Self.periodMilliseconds)
        }
        (peers[index].settings, peers[index].hasStarved) = (pulse.settings, pulse.hasStarved)
        let isNews = exchange(&peers[index].compared, with: pulse.settings) != pulse.settings
        let differences = isNews ? own.differences(to: pulse.settings) : []
        guard pulse.isAnswer else { return (answer(pulse, now: now), differences) }
        guard (Instant.start...max(.start, now)).contains(pulse.stamp) else { return (nil, differences) }
        peers[index].report = pulse.delays.map { ($0, pulse.stamp) }
        let sample = min(now.milliseconds(since: pulse.stamp), Self.longestRoundTripMilliseconds)
        peers[index].roundTrips = peers[index].roundTrips.suffix(Self.sampleCount - 1) + [sample]
        // Take a second sample at once, because the first reply may have been delayed by the peer's startup.
        return (peers[index].roundTrips.count < 2 ? question(now: now) : nil, differences)
    }

    /// Returns the servers that are due for a pulse request, and whether each was silent since the previous request.
    mutating func takeDue(now: Instant) -> [(server: ServerID, isSilent: Bool)] {
        var due: [(server: ServerID, isSilent: Bool)] = []
        for index in peers.indices where peers[index].nextQuestion <= now {
            peers[index].nextQuestion = now.advanced(byMilliseconds: Self.periodMilliseconds)
            due.append((peers[index].id, exchange(&peers[index].owesAnswer, with: true)))
        }
        return due
    }

    private func pulse(isAnswer: Bool, stamp: Instant, now: Instant) -> PeerHeartbeat? {
        own.map { PeerHeartbeat(isAnswer: isAnswer, stamp: stamp, hasStarved: now < starvedUntil, settings: $0) }
    }
}
