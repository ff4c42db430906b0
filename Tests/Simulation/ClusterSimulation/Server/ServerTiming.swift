import ConclaveCore
import ConclaveSimulator

/// `tickTime`, `minSessionTimeout` and `maxSessionTimeout` of one server.
struct ServerTiming: Sendable {
    var tickMilliseconds = ClusterOptions.tickMilliseconds
    /// `nil`: 2 ticks.
    var minimumSessionMilliseconds: Int64?
    /// `nil`: 20 ticks.
    var maximumSessionMilliseconds: Int64?

    /// Limits that cut into what clients ask for, 400 to 4,000 ms, from both sides.
    static func drawn(seed: UInt64) -> ServerTiming {
        var random = SeededRandom(seed: seed)
        return ServerTiming(
            tickMilliseconds: random.between(100...300),
            minimumSessionMilliseconds: random.chance(perMille: 300) ? random.between(400...2_000) : nil,
            maximumSessionMilliseconds: random.chance(perMille: 600) ? random.magnitude(600...4_000) : nil)
    }
}
