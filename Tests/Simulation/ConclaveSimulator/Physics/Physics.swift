import ConclaveCore

/// The physical limits that only some runs model: distance, bandwidth, proxies, and work that takes processor time.
///
/// Data are 32 times smaller than in reality, and links and processors handle them 32 times more slowly. A value of 32
/// KiB thus stands for the largest write, and takes 1.6 s at 5 Mbit/s.
package struct Physics: Sendable, Equatable {
    package static let scale = 32

    /// The round-trip time between two sites.
    package var roundTripMilliseconds: Int64 = 0
    /// The site of each server. Client n is at the site of server n.
    package var sites: [Int] = []
    /// The bandwidth of each connection between servers at different sites, in unscaled bits, or `nil` for no limit.
    package var bitsPerSecond: Int64?
    /// Whether a proxy accepts each connection at once, and closes it if the server behind it does not accept.
    package var hasProxies = false
    /// The CPU limit of every server's container. A server waits for a processor for the rest of the time.
    package var processorPercent: Int64 = 100
    /// `nil` if the disks are fast.
    package var slowSyncs: SlowSyncs?

    package init() {}

    package static func drawn(servers: Int, using random: inout SeededRandom) -> Physics {
        var physics = Physics()
        physics.roundTripMilliseconds = [0, 30, 150, 300, random.between(1...400)][random.index(below: 5)]
        let isSpread = random.chance(perMille: 600)
        physics.sites = (0..<servers).map { isSpread ? $0 : random.index(below: 2) }
        if random.chance(perMille: 500) { physics.bitsPerSecond = random.magnitude(5_000...100_000) * 1_000 }
        physics.hasProxies = random.chance(perMille: 400)
        if random.chance(perMille: 200) { physics.processorPercent = random.between(40...80) }
        return physics
    }

    func isApart(_ one: Int, _ other: Int) -> Bool { sites[one % sites.count] != sites[other % sites.count] }

    /// Returns the time that this many bytes take on a link with limited bandwidth.
    package func nanoseconds(forBytes count: Int) -> Int64 {
        bitsPerSecond.map { Int64(count * Self.scale) * 8_000_000_000 / $0 } ?? 0
    }
}

extension SimulationOptions {
    /// Half a minute of an ensemble with default settings on a network that loses nothing.
    package static func withPhysics(seed: UInt64) -> SimulationOptions {
        var random = SeededRandom(seed: seed ^ 0x7068_7973_6963_7321)
        var options = SimulationOptions(seed: seed)
        options.observers = random.chance(perMille: 150) ? 1 : 0
        options.servers = (random.chance(perMille: 800) ? 3 : 5) + options.observers
        options.clients = 3
        options.safetyMilliseconds = 24_000
        (options.healingMilliseconds, options.settlingMilliseconds) = (40_000, 40_000)
        options.syncMicroseconds = 60...random.magnitude(200...10_000)
        (options.network.spikesPerMille, options.network.windowBytes) = (0, 128 << 10)
        options.network.connectTimeoutMilliseconds = 5_000
        options.physics = .drawn(servers: options.servers, using: &random)
        return options
    }
}
