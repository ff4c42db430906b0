import Hummingbird
import Logging
import Recipes
import ServiceLifecycle

/// An HTTP service with a lock for each account, a job that runs in one replica, and live settings.
nonisolated struct Bank<Settings: BankSettings> {
    let ensemble: EnsembleClient
    let settings: LiveConfiguration<Settings>
    let interest: Singleton
    let logger = Logger(label: "bank")

    init(servers: String) throws {
        ensemble = try EnsembleClient(connectingTo: servers, options: .init(instruments: logger))
        settings = LiveConfiguration(
            ensemble, at: "/bank/settings", default: Settings(), options: .init(historyLimit: 10))
        interest = Singleton(ensemble, at: "/bank/interest")
    }

    /// Serves on a free port of the loopback interface until SIGTERM.
    func run() async throws {
        var application = Application(
            router: router(), configuration: .init(address: .hostname("127.0.0.1", port: 0)), logger: logger)
        let job = RecipeService { [interest, logger] end in
            try await interest.run(until: end) { term in
                logger.info("pays interest with token \(term.token)")
                try await end()
            }
        }
        // Services stop in reverse order, so the client stays open until the job has ended.
        application.addServices(ensemble, job)
        try await application.runService()
    }

    private func router() -> Router<BasicRequestContext> {
        let router = Router()
        router.add(middleware: CoordinationErrors())
        router.get("ready") { [ensemble] _, _ -> HTTPResponse.Status in
            ensemble.isConnected ? .ok : .serviceUnavailable
        }
        router.get("leader") { [interest] _, _ in "\(interest.isLeader)" }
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

/// Answers 503 during an outage, and 409 if a wait ran out because another request holds the lock.
private nonisolated struct CoordinationErrors: RouterMiddleware {
    @concurrent func handle(
        _ request: Request, context: BasicRequestContext,
        next: @concurrent (Request, BasicRequestContext) async throws -> Response
    ) async throws -> Response {
        do {
            return try await next(request, context)
        } catch let error as ZooKeeperError where error.isUnavailable {
            throw HTTPError(.serviceUnavailable)
        } catch let error as ZooKeeperError where error.code == .deadlineExceeded {
            throw HTTPError(.conflict)
        }
    }
}
