import Recipes
import Synchronization

/// Several clients, each with several tasks that work on jobs. The names are `KIND-CLIENTS-TASKS-MILLISECONDS-NUMBER`.
private struct Fleet: Sendable {
    /// The times that the finished jobs have waited, and the number of requests.
    final class Tally: ClientInstruments {
        let waits = Mutex<[Duration]>([])
        let requests = Atomic(0)

        func began(_ call: ClientCall) -> (@Sendable (ZooKeeperError?) -> Void)? {
            requests.add(1, ordering: .relaxed)
            return nil
        }
    }

    let clients, tasks, milliseconds, number: Int

    /// A drain ends after this time at the latest.
    private static let patience = Duration.seconds(15)

    private func name(_ kind: String) -> String { "\(kind)-\(clients)-\(tasks)-\(milliseconds)-\(number)" }
    private func work() async throws { try await Task.sleep(for: .milliseconds(milliseconds)) }

    /// - Parameter counts: whether the figure is the number of requests for each job. Counting them costs some speed.
    func drain(counts: Bool) -> RecipeMeasurement {
        let text =
            counts ? "the requests of that fleet for each job" : "workers consume a backlog of this number of jobs"
        return RecipeMeasurement(
            name: name(counts ? "requests" : "fleet"), text: text, unit: counts ? .requests : .perSecond
        ) { environment in
            let tally = Tally()
            return try await environment.withClients(clients, instruments: counts ? tally : nil) { sessions in
                let path = environment.folder + "/queue"
                try await DistributedQueue<[UInt8]>(sessions[0], at: path).put(
                    contentsOf: Array(repeating: RecipeMeasurement.item, count: number))
                tally.requests.store(0, ordering: .relaxed)
                let figure = try await rate(of: sessions, tally, until: number) { client, _ in
                    try await DistributedQueue<[UInt8]>(client, at: path).consume(concurrency: tasks) { _ in
                        try await work()
                        tally.waits.withLock { $0.append(.zero) }
                    }
                }
                guard counts, let requests = figure.details["requests"] else { return figure }
                return RecipeFigure(value: requests, unit: .requests)
            }
        }
    }

    var limit: RecipeMeasurement {
        RecipeMeasurement(name: name("limit"), text: "the same workers with two plain writes for each job") {
            environment in
            try await environment.withClients(clients) { sessions in
                let tally = Tally()
                return try await rate(of: sessions.flatMap { Array(repeating: $0, count: tasks) }, tally, until: number)
                { client, index in
                    while true {
                        let node = try await client.create("\(environment.folder)/\(index)", [], mode: .ephemeral)
                        try await work()
                        tally.waits.withLock { $0.append(.zero) }
                        try await client.delete(node.path)
                    }
                }
            }
        }
    }

    var stream: RecipeMeasurement {
        RecipeMeasurement(
            name: name("stream"), text: "the median wait of this number of jobs a second for idle workers",
            unit: .milliseconds
        ) { environment in
            try await environment.withClients(clients + 1) { sessions in
                let (path, tally, count) = (
                    environment.folder + "/queue", Tally(), max(1, Int(environment.seconds * Double(number)))
                )
                let start = ContinuousClock.now + .seconds(1)
                _ = try await rate(of: sessions, tally, until: count) { client, index in
                    let queue = DistributedQueue<Stamp>(client, at: path)
                    guard index == 0 else {
                        return try await queue.consume(concurrency: tasks) { job in
                            tally.waits.withLock { $0.append(.now - start - job.item.time) }
                            try await work()
                        }
                    }
                    try await withThrowingDiscardingTaskGroup { group in
                        for job in 0..<count {
                            let due = start + .seconds(job) / number
                            if due > .now { try await Task.sleep(until: due) }
                            group.addTask { try await queue.put(Stamp(time: .now - start)) }
                        }
                    }
                }
                let waits = tally.waits.withLock { $0.sorted() }
                return RecipeFigure(value: waits[waits.count / 2] / .milliseconds(1), unit: .milliseconds)
            }
        }
    }

    var leases: RecipeMeasurement {
        RecipeMeasurement(name: name("leases"), text: "workers share a semaphore with this limit") { environment in
            try await environment.withClients(clients) { sessions in
                let bodies = sessions.flatMap { client -> [@Sendable () async throws -> Void] in
                    let semaphore = DistributedSemaphore(client, at: environment.folder + "/leases", limit: number)
                    return Array(repeating: { try await semaphore.withLease { _ in try await work() } }, count: tasks)
                }
                return try await environment.rate(bodies, closing: sessions)
            }
        }
    }

    /// Runs a body for each session until the tally has `count` jobs, and returns the jobs a second.
    private func rate(
        of sessions: [ZooKeeperClient], _ tally: Tally, until count: Int,
        _ body: @escaping @Sendable (ZooKeeperClient, Int) async throws -> Void
    ) async throws -> RecipeFigure {
        try await withThrowingTaskGroup(of: Double?.self) { group in
            let start = ContinuousClock.now
            for (index, client) in sessions.enumerated() {
                group.addTask {
                    try await body(client, index)
                    return nil
                }
            }
            group.addTask {
                while tally.waits.withLock({ $0.count }) < count, .now - start < Self.patience {
                    try await Task.sleep(for: .milliseconds(5))
                }
                return Double(tally.waits.withLock { $0.count }) / ((.now - start) / .seconds(1))
            }
            defer { group.cancelAll() }
            for try await case let rate? in group {
                guard rate > 0 else { break }
                let requests =
                    Double(tally.requests.load(ordering: .relaxed)) / Double(tally.waits.withLock { $0.count })
                return RecipeFigure(value: rate, unit: .perSecond, details: requests > 0 ? ["requests": requests] : [:])
            }
            throw LoadError("no job was completed")
        }
    }
}

extension RecipeMeasurement {
    static let fleets: [RecipeMeasurement] = {
        let shapes = [
            (1, 64, 10, 8_000), (8, 8, 10, 8_000), (8, 8, 10, 80_000), (64, 1, 10, 8_000), (100, 20, 1_000, 12_000),
        ]
        let usual = { Fleet(clients: 8, tasks: 8, milliseconds: 10, number: $0) }
        return shapes.map(Fleet.init).flatMap { [$0.drain(counts: false), $0.drain(counts: true), $0.limit] } + [
            usual(100).stream, usual(1_000).stream, usual(32).leases,
        ]
    }()
}

/// When a job was put.
private struct Stamp: Codable, QueueItem {
    let time: Duration
}
