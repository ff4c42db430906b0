import ConclaveCore

/// How a network behaves while nothing is wrong with it.
package struct NetworkProfile: Sendable, Equatable {
    package var minimumDelayMicroseconds: Int64 = 30
    /// The upper bound of a uniformly distributed extra delay.
    package var jitterMicroseconds: Int64 = 400
    /// How many messages in a thousand suffer a latency spike, and the maximum length of a spike.
    package var spikesPerMille: Int64 = 4
    package var spikeMilliseconds: Int64 = 60
    /// How many messages of a thousand arrive in two pieces.
    package var splitsPerMille: Int64 = 80
    /// A dialled machine that has not answered within this time counts as unreachable.
    package var connectTimeoutMilliseconds: Int64 = 2_000
    /// The interval at which a connection request is repeated while the dialled machine does not answer.
    package var connectRetryMilliseconds: Int64 = 500
    /// A sender must wait once more than this many bytes are in flight. It is notified when they have fallen to half.
    package var windowBytes = 256 * 1024

    package init() {}

    /// Draws a profile between that of a single rack and that of a network across a continent.
    package static func drawn(using random: inout SeededRandom) -> NetworkProfile {
        var profile = NetworkProfile()
        profile.minimumDelayMicroseconds = random.magnitude(20...20_000)
        profile.jitterMicroseconds = random.magnitude(50...30_000)
        profile.spikesPerMille = random.below(20)
        profile.spikeMilliseconds = random.magnitude(5...400)
        profile.splitsPerMille = random.below(400)
        profile.windowBytes = Int(random.magnitude(4_096...1 << 20))
        return profile
    }
}

/// The cuts and extra delays between machines. Faults change them, and they apply on top of the network profile.
struct Reachability: Sendable {
    /// The number of machines. Process n runs on machine n modulo this number.
    let count: Int
    /// For each one-way path, the number of active faults that cut it.
    private var cuts: [UInt16]
    private var delays: [Int64]
    /// A delay, in nanoseconds, that is added on every path.
    var globalDelay: Int64 = 0

    init(count: Int) {
        self.count = count
        cuts = [UInt16](repeating: 0, count: count * count)
        delays = [Int64](repeating: 0, count: count * count)
    }

    @inline(__always)
    func isCut(_ from: Int, _ to: Int) -> Bool { cuts[path(from, to)] != 0 }

    @inline(__always)
    func extraDelay(_ from: Int, _ to: Int) -> Int64 { delays[path(from, to)] + globalDelay }

    mutating func cut(_ from: Int, _ to: Int) { if !isLoopback(from, to) { cuts[path(from, to)] += 1 } }

    mutating func mend(_ from: Int, _ to: Int) { if isCut(from, to) { cuts[path(from, to)] -= 1 } }

    mutating func slow(_ from: Int, _ to: Int, by nanoseconds: Int64) { delays[path(from, to)] += nanoseconds }

    mutating func mendAll() { self = Reachability(count: count) }

    private func isLoopback(_ from: Int, _ to: Int) -> Bool { from % count == to % count }

    @inline(__always)
    private func path(_ from: Int, _ to: Int) -> Int { from % count * count + to % count }
}
