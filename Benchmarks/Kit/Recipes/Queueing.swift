import ConclaveCore
import Recipes

extension RecipeMeasurement {
    static let queues: [RecipeMeasurement] = [
        RecipeMeasurement(name: "queue-put", text: "items of 100 bytes put into a queue, one by one") { environment in
            try await environment.withClients(1) { clients in
                let queue = DistributedQueue<[UInt8]>(clients[0], at: environment.folder + "/queue")
                return try await environment.rate([{ try await queue.put(item) }])
            }
        },
        RecipeMeasurement(name: "queue-take", text: "a full queue taken empty by one client, item by item") {
            environment in
            try await environment.withClients(1) { clients in
                let queue = DistributedQueue<[UInt8]>(clients[0], at: environment.folder + "/queue")
                return try await drain(environment, by: [queue]) { _ = try await $0.take() }
            }
        },
        RecipeMeasurement(name: "queue-take-8", text: "eight clients take the items of a full queue") { environment in
            try await environment.withClients(8) { clients in
                let queues = clients.map { DistributedQueue<[UInt8]>($0, at: environment.folder + "/queue") }
                return try await drain(environment, by: queues) { _ = try await $0.take() }
            }
        },
        RecipeMeasurement(
            name: "queue-consume", text: "a full queue consumed at least once by one client, eight at a time"
        ) {
            environment in
            try await environment.withClients(1) { clients in
                let queue = DistributedQueue<[UInt8]>(clients[0], at: environment.folder + "/queue")
                return try await drain(environment, by: Array(repeating: queue, count: 8)) {
                    try await $0.receive().finish()
                }
            }
        },
    ]

    static let concurrentPuts = RecipeMeasurement(name: "queue-put-64", text: "queue-put by 64 tasks of one client") {
        environment in
        try await environment.withClients(1) { clients in
            let queue = DistributedQueue<[UInt8]>(clients[0], at: environment.folder + "/queue")
            return try await environment.rate(Array(repeating: { try await queue.put(item) }, count: 64))
        }
    }

    /// Measures the items per second that consumers take from a queue, which is filled with 2,000 items for each second
    /// of measuring.
    private static func drain(
        _ environment: RecipeEnvironment, by consumers: [DistributedQueue<[UInt8]>],
        _ take: @escaping @Sendable (DistributedQueue<[UInt8]>) async throws -> Void
    ) async throws -> RecipeFigure {
        let count = max(8, Int(2_000 * environment.seconds) / 8 * 8)
        try await consumers[0].put(contentsOf: Array(repeating: item, count: count))
        let begin = ContinuousClock.now
        let latencies = try await withThrowingTaskGroup(of: [Duration].self) { group in
            for queue in consumers {
                group.addTask {
                    var times: [Duration] = []
                    for _ in 0..<count / consumers.count {
                        let start = ContinuousClock.now
                        try await take(queue)
                        times.append(.now - start)
                    }
                    return times
                }
            }
            var all = Histogram()
            for try await times in group { for time in times { all.record(time) } }
            return all
        }
        var figure = RecipeFigure(value: Double(count) / ((.now - begin) / .seconds(1)), unit: .perSecond)
        figure.add(latencies)
        return figure
    }

    static let barriers: [RecipeMeasurement] = [
        RecipeMeasurement(
            name: "barrier-64", text: "a double barrier of 64 sessions, all in and out again",
            unit: .milliseconds
        ) {
            environment in
            try await environment.withClients(64) { clients in
                try await environment.median(of: 10) { round in
                    let path = environment.folder + "/barrier-\(round)"
                    let begin = ContinuousClock.now
                    try await withThrowingTaskGroup(of: Void.self) { group in
                        for client in clients {
                            group.addTask {
                                let barrier = DoubleBarrier(client, at: path, count: clients.count)
                                try await barrier.enter().leave()
                            }
                        }
                        try await group.waitForAll()
                    }
                    return ContinuousClock.now - begin
                }
            }
        },
        RecipeMeasurement(name: "count-64", text: "a count barrier of 64 sessions", unit: .milliseconds) {
            environment in
            try await environment.withClients(64) { clients in
                try await environment.median(of: 10) { _ in
                    let path = environment.folder + "/count"
                    let begin = ContinuousClock.now
                    try await withThrowingTaskGroup(of: Void.self) { group in
                        for client in clients {
                            group.addTask { try await CountBarrier(client, at: path, count: clients.count).pass() }
                        }
                        try await group.waitForAll()
                    }
                    return ContinuousClock.now - begin
                }
            }
        },
    ]
}
