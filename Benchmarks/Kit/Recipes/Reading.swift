import Recipes

/// Measures the bytes that clients read for each grant or item, with few and with many other contenders or items.
extension RecipeMeasurement {
    static let bytes: [RecipeMeasurement] = [
        [1_000, 10_000].map(bytesOfTasks), [100, 100_000].map(bytesOfQueue), [100, 5_000].map(bytesOfDelayQueue),
        [100, 10_000].map(bytesOfFullQueue),
    ].flatMap(\.self)

    private static func bytesOfTasks(_ count: Int) -> RecipeMeasurement {
        RecipeMeasurement(name: "bytes-tasks-\(count)", text: "read for each grant of tasks-\(count)", unit: .bytes) {
            environment in
            try await environment.withClients(1) { clients in
                let outcome = try await environment.repeating(
                    lockingTasks(count, of: clients[0], environment), closing: clients, meter: ReceivedBytes.total)
                return try ReceivedBytes.figure(outcome.metered, among: outcome.counts.reduce(0, +))
            }
        }
    }

    private static func bytesOfQueue(_ length: Int) -> RecipeMeasurement {
        RecipeMeasurement(
            name: "bytes-queue-\(length)", text: "read for a put and a take, with \(length) items in the queue",
            unit: .bytes
        ) { environment in
            try await environment.withClients(1) { clients in
                let queue = DistributedQueue<[UInt8]>(clients[0], at: environment.folder + "/queue")
                try await queue.put(contentsOf: Array(repeating: item, count: length))
                return try await bytesForEachItem(environment, length: length) {
                    try await queue.put(item)
                    _ = try await queue.take()
                }
            }
        }
    }

    private static func bytesOfDelayQueue(_ length: Int) -> RecipeMeasurement {
        RecipeMeasurement(
            name: "bytes-delay-\(length)", text: "the same in a delay queue with \(length) items that are not due",
            unit: .bytes
        ) { environment in
            try await environment.withClients(1) { clients in
                let queue = DelayQueue<[UInt8]>(clients[0], at: environment.folder + "/queue")
                for _ in 0..<length { try await queue.put(item, after: .seconds(86_400)) }
                return try await bytesForEachItem(environment, length: length) {
                    try await queue.put(item, after: .zero)
                    _ = try await queue.take()
                }
            }
        }
    }

    private static func bytesOfFullQueue(_ length: Int) -> RecipeMeasurement {
        RecipeMeasurement(
            name: "bytes-full-\(length)", text: "the same by two clients, the put waiting in a full queue of \(length)",
            unit: .bytes
        ) { environment in
            try await environment.withClients(2) { clients in
                let queues = clients.map {
                    DistributedQueue<[UInt8]>($0, at: environment.folder + "/queue", limit: length)
                }
                try await queues[0].put(contentsOf: Array(repeating: item, count: length))
                return try await bytesForEachItem(environment, length: length) {
                    async let put: Void = queues[0].put(item)
                    // Give the put time to find the queue full.
                    try await Task.sleep(for: .milliseconds(5))
                    _ = try await queues[1].take()
                    try await put
                }
            }
        }
    }

    /// Passes as many items as the queue is long, and at least 2,000, so that the cost of a listing is spread over all
    /// items that it names. It stops early after a hundred times the measured time, in which case a listing weighs
    /// more.
    private static func bytesForEachItem(
        _ environment: RecipeEnvironment, length: Int, _ pass: () async throws -> Void
    ) async throws -> RecipeFigure {
        let end = ContinuousClock.now + .seconds(100 * environment.seconds)
        let before = ReceivedBytes.total()
        var count = 0
        repeat {
            try await pass()
            count += 1
        } while count < max(2_000, length) && ContinuousClock.now < end
        return try ReceivedBytes.figure(ReceivedBytes.total() - before, among: count)
    }
}
