import Configuration
import Logging
import Metrics
import MetricsTestKit
import Recipes
import RecipesConfiguration
import RecipesLifecycle
import RecipesLogging
import RecipesMetrics
import RecipesTracing
import ServiceLifecycle
import Tracing
import UnixSignals

/// What is to be done, kept at `/shop/plan`.
nonisolated struct Plan: Codable { let task: String }

/// Start several: the elected one carries out the plan, and again whenever a new one is published.
@main nonisolated struct Worker: Service {
    let ensemble: EnsembleClient
    let name: String
    let logger: Logger

    static func main() async throws {
        let config = ConfigReader(provider: EnvironmentVariablesProvider())
        var logger = Logger(label: "worker")
        logger.logLevel = config.string(forKey: "log.level", as: Logger.Level.self, default: .info)
        // A service of yours names its own backends here.
        MetricsSystem.bootstrap(StreamMetricsFactory.standardOutput())
        InstrumentationSystem.bootstrap(LoggedSpans(logger))

        let ensemble = try EnsembleClient(
            config.scoped(to: "conclave"),
            instruments: JoinedInstruments(ClientLog(logger: logger), ClientMetrics(), ClientTraces()))
        let worker = Worker(
            ensemble: ensemble, name: config.string(forKey: "worker.name", default: "worker"), logger: logger)
        // The last one ends first: the worker stops, then the session is closed.
        try await ServiceGroup(services: [ensemble, worker], gracefulShutdownSignals: [.sigterm], logger: logger).run()
    }

    func run() async throws {
        try await Singleton(ensemble, at: "/shop/master", identity: name).run(until: gracefulShutdown) { term in
            try await cancelWhenGracefulShutdown { try await lead(term) }
        }
    }

    /// Runs in one worker at a time, and is cancelled when that is no longer the master.
    private func lead(_ term: LeadershipTerm) async throws {
        logger.info("leads", metadata: ["token": "\(term.token)"])
        for try await plan in SharedConfiguration<Plan>(ensemble, at: "/shop/plan").updates {
            try await withSpan("plan") { _ in
                // Other programs change the stock too. Whatever is written goes with `grant.token`.
                try await DistributedLock(ensemble, at: "/shop/locks/stock", identity: name).withLock { grant in
                    logger.info("did \(plan.value.task)", metadata: ["token": "\(grant.token)"])
                }
            }
        }
    }
}
