import Hummingbird
import Logging
import Recipes
import RecipesLifecycle
import RecipesLogging
import ServiceLifecycle

/// An HTTP service with a lock for each account, live settings, three consumers, and a loop that runs in one replica.
nonisolated struct Bank<Settings: BankSettings> {
    let ensemble: EnsembleClient
    let settings: LiveConfiguration<Settings>
    let billing: Singleton
    let logger: Logger

    /// Serves on a free port of the loopback interface until SIGTERM or SIGINT.
    static func run(servers: String) async throws {
        let logger = Logger(label: "bank")
        var options = ZooKeeperClient.Options(instruments: ClientLog(logger: logger))
        options.maximumWaitersPerPath = 4
        try await withEnsembleClient(connectingTo: servers, options: options) { ensemble in
            let settings = LiveConfiguration(
                ensemble, at: "/bank/settings", default: Settings(), options: .init(historyLimit: 10))
            let billing = Singleton(ensemble, at: "/billing")
            try await Bank(ensemble: ensemble, settings: settings, billing: billing, logger: logger).serve()
        }
    }

    private func serve() async throws {
        let application = Application(
            router: router(), configuration: .init(address: .hostname("127.0.0.1", port: 0)), logger: logger)
        var recipes = RecipeService()
        for name in ["orders", "mails", "exports"] {
            recipes.add {
                try await DistributedQueue<Int>(ensemble, at: "/jobs/\(name)").consume(until: gracefulShutdown) { job in
                    logger.info("begins a job of \(name)")
                    try await Task.sleep(for: .seconds(job.item))  // stands for the work
                }
            }
        }
        recipes.add {
            try await billing.run(until: gracefulShutdown) { term in
                logger.info("bills with token \(term.token)")
                try await gracefulShutdown()
            }
        }
        recipes.add { try await application.run() }
        var group = ServiceGroupConfiguration(services: [recipes], logger: logger)
        group.gracefulShutdownSignals = [.sigterm, .sigint]
        group.maximumGracefulShutdownDuration = .seconds(20)
        try await ServiceGroup(configuration: group).run()
    }

    private func router() -> Router<BasicRequestContext> {
        let router = Router()
        router.add(middleware: CoordinationErrors())
        router.get("ready") { [ensemble] _, _ -> HTTPResponse.Status in
            ensemble.isConnected ? .ok : .serviceUnavailable
        }
        router.get("leader") { [billing] _, _ in "\(billing.isLeader)" }
        router.post("withdrawals") { [ensemble, settings] request, _ -> String in
            let account = try request.uri.queryParameters.require("account")
            let lock = DistributedLock(ensemble, at: "/bank/accounts/" + DistributedLock.nodeName(for: account))
            return try await lock.withLock(timeout: .seconds(1)) { grant in
                "withdrew up to \(settings.value.limit) with token \(grant.token)"
            }
        }

        router.get("settings") { [settings] _, _ in settings.value }
        router.put("settings") { [settings] request, context -> String in
            let new = try await request.decode(as: Settings.self, context: context)
            return "\(try await settings.shared.publish(new).version)"
        }
        router.put("settings/limit/:limit") { [settings] _, context -> String in
            let limit = try context.parameters.require("limit", as: Int.self)
            return "\(try await settings.update { $0.limit = limit }.version)"
        }
        router.post("settings/rollback/:version") { [settings] _, context -> String in
            let version = try context.parameters.require("version", as: Int32.self)
            return "\(try await settings.shared.rollBack(to: version).version)"
        }
        return router
    }
}

/// Answers 503 during an outage or an overload, and 409 if a wait ran out because another request holds the lock.
private nonisolated struct CoordinationErrors: RouterMiddleware {
    @concurrent func handle(
        _ request: Request, context: BasicRequestContext,
        next: @concurrent (Request, BasicRequestContext) async throws -> Response
    ) async throws -> Response {
        do {
            return try await next(request, context)
        } catch let error as ZooKeeperError where error.isUnavailable || error.code == .throttled {
            throw HTTPError(.serviceUnavailable)
        } catch let error as ZooKeeperError where error.code == .deadlineExceeded {
            throw HTTPError(.conflict)
        }
    }
}
