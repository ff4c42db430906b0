import ClusterSimulation
import ConclaveSimulator

/// Clusters of the product with clients that use recipes, one for each seed.
package typealias RecipeSweep = SeedSweep<ReplicaServer, RecipeClient>

extension SeedSweep where Server == ReplicaServer, Client == RecipeClient {
    /// A sweep of recipes. Its runs are shorter than those of the servers alone, because bugs in recipes show within
    /// seconds.
    package static func recipes(
        _ profile: FaultProfile, families: [RecipeFamily] = RecipeFamily.mixed, planted: RecipeBug? = nil,
        safetyMilliseconds: Int64 = 5_000
    ) -> RecipeSweep {
        RecipeSweep(profile, servers: .init(), clients: .init(families: families, planted: planted)) { seed in
            shortened(.drawn(seed: seed), to: safetyMilliseconds)
        }
    }

    /// A sweep with clients that behave like services, on servers whose ticks and limits for sessions differ. Its runs
    /// are even shorter, and their faults closer together.
    ///
    /// - Parameter options: the options of a seed, before the run is shortened.
    package static func services(
        _ profile: FaultProfile, families: [RecipeFamily] = RecipeFamily.ofServices, planted: RecipeBug? = nil,
        options: @escaping @Sendable (UInt64) -> SimulationOptions = SimulationOptions.ofService
    ) -> RecipeSweep {
        var profile = profile
        // These two profiles generate their plans in their own way.
        if profile != .absences, profile != .leaders {
            profile.intervalMilliseconds = profile.intervalMilliseconds.clamped(to: 1...1_000)
        }
        var servers = ReplicaServer.Setup(
            planted: planted == .tellsLongerTimeout ? .tellsLongerTimeout : nil, variesTimeouts: true)
        servers.containerMilliseconds = 100
        servers.firstDisk = AgedNodes.disk
        var clients = RecipeClient.Setup(families: families, planted: planted)
        // Without a variant, all profiles would draw the same scenario from a seed.
        clients.serviceVariant = profile.name.utf8.reduce(0) { $0 &* 31 &+ UInt64($1) }
        return RecipeSweep(profile, servers: servers, clients: clients) { shortened(options($0), to: 2_500) }
    }

    /// Replicas of a service, each of which is one server and one client that fail together.
    ///
    /// - Parameter options: the options of a seed, before servers and clients are paired.
    package static func embedded(
        _ profile: FaultProfile, families: [RecipeFamily] = RecipeFamily.ofReplicas,
        options: @escaping @Sendable (UInt64) -> SimulationOptions = SimulationOptions.drawn
    ) -> RecipeSweep {
        RecipeSweep(profile, servers: ReplicaServer.Setup(), clients: .init(families: families)) { seed in
            var options = shortened(options(seed))
            options.embed()
            return options
        }
    }

    /// Returns this sweep with the shortcuts of locks switched off, or on if `arePlain` is `false`.
    package func withPlainLocks(_ arePlain: Bool = true) -> RecipeSweep {
        var clients = clientSetup
        clients.hasPlainLocks = arePlain
        return RecipeSweep(profile, servers: serverSetup, clients: clients, options: options)
    }

    package static func shortened(_ options: SimulationOptions, to milliseconds: Int64 = 5_000) -> SimulationOptions {
        var options = options
        options.safetyMilliseconds = milliseconds
        return options
    }
}

extension SimulationOptions {
    /// The options of the seed, but with three voters and two or three clients, because these runs test the recipes.
    package static func ofService(seed: UInt64) -> SimulationOptions {
        var options = drawn(seed: seed)
        (options.servers, options.observers, options.clients) = (3, 0, 2 + options.clients % 2)
        // Up to 48 tasks wait for one semaphore. Each takes eight round trips in its turn, on the slowest links 0.7 s.
        options.settlingMilliseconds = 40_000
        return options
    }
}
