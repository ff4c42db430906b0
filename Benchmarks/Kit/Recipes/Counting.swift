import Recipes

extension RecipeMeasurement {
    static let counters: [RecipeMeasurement] = [
        counter("counter", tasks: 1, text: "a shared counter raised by one, awaited one by one"),
        counter("counter-64", tasks: 64, text: "the same by 64 tasks of one client"),
    ]

    private static func counter(_ name: String, tasks: Int, text: String) -> RecipeMeasurement {
        RecipeMeasurement(name: name, text: text) { environment in
            try await environment.withClients(1) { clients in
                let counter = SharedCounter(clients[0], at: environment.folder + "/counter")
                return try await environment.rate(Array(repeating: { _ = try await counter.add(1) }, count: tasks))
            }
        }
    }
}
