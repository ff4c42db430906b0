import Logging
import Recipes
import RecipesLifecycle
import RecipesLogging
import ServiceLifecycle

let logger = Logger(label: "shop")
let options = ZooKeeperClient.Options(instruments: ClientLog(logger: logger))
try await withEnsembleClient(connectingTo: CommandLine.arguments[1], options: options) { ensemble in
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
        try await Singleton(ensemble, at: "/billing").run(until: gracefulShutdown) { term in
            try await cancelWhenGracefulShutdown {
                while true {
                    logger.info("bills with token \(term.token)")
                    try await Task.sleep(for: .seconds(60))
                }
            }
        }
    }
    var group = ServiceGroupConfiguration(services: [recipes], logger: logger)
    group.gracefulShutdownSignals = [.sigterm, .sigint]
    group.maximumGracefulShutdownDuration = .seconds(20)
    try await ServiceGroup(configuration: group).run()
}
