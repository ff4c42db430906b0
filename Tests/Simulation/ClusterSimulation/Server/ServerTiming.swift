import ConclaveCore
import ConclaveSimulator

/// `tickTime`, `minSessionTimeout` and `maxSessionTimeout` of one server.
struct ServerTiming: Sendable {
    var tickMilliseconds = ClusterOptions.tickMilliseconds
    /// The default, `nil`, means 2 ticks.
    var minimumSessionMilliseconds: Int64?
    /// The default, `nil`, means 20 ticks.
    var maximumSessionMilliseconds: Int64?

    /// Draws limits that may raise or lower the timeouts that clients request, which range from 400 to 4,000 ms.
    static func drawn(seed: UInt64) -> ServerTiming {
        var random = SeededRandom(seed: seed)
        return ServerTiming(
            tickMilliseconds: random.between(100...300),
            minimumSessionMilliseconds: random.chance(perMille: 300) ? random.between(400...2_000) : nil,
            maximumSessionMilliseconds: random.chance(perMille: 600) ? random.magnitude(600...4_000) : nil)
    }
}
