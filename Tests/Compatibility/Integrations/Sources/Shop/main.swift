import Configuration
import Logging
import Recipes
import ServiceLifecycle
import UnixSignals

nonisolated struct Order: Codable { let id: Int }
let logger = Logger(label: "shop")
try await withEnsembleClient(connectingTo: CommandLine.arguments[1], options: .init(instruments: logger)) { ensemble in
    let settings = try await ConfigurationSetProvider(ConfigurationSet(ensemble, at: "/shop/settings"))
    let config = ConfigReader(provider: settings)
    // In one replica at a time.
    let billing = RecipeService { end in
        try await Singleton(ensemble, at: "/shop/billing").run(until: end) { term in
            logger.info("leads with token \(term.token)")
            try await end()
        }
    }
    // In every replica. SIGTERM lets the present order finish.
    let shipping = RecipeService { end in
        try await DistributedQueue<Order>(ensemble, at: "/shop/orders").consume(until: end) { order in
            logger.info("ships \(order.item.id) by \(config.string(forKey: "carrier", default: "post"))")
        }
    }
    let services: [any Service] = [settings, billing, shipping]
    try await ServiceGroup(services: services, gracefulShutdownSignals: [.sigterm], logger: logger).run()
}
