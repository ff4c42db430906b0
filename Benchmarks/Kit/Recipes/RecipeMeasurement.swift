import ConclaveCore
import ConclaveSystem
import Recipes
import Synchronization

/// The result of a measurement, in the same terms that the tools for the rival libraries use.
package struct RecipeFigure: Encodable, Sendable {
    package enum Unit: String, Encodable, Sendable {
        /// More is better.
        case perSecond = "/s"
        /// Less is better.
        case milliseconds = "ms"
        /// Less is better.
        case roundTrips = "trips"
        /// Less is better.
        case bytes = "B"
        /// Less is better.
        case requests = "req"
        /// A multiple of a reference time. Less is better.
        case ratio = "x"
    }

    package let value: Double
    package let unit: Unit
    /// Secondary figures, by the names that they have in the results.
    package var details: [String: Double] = [:]
    /// For an open-loop load, the share of successes in each slice of time; see ``ArrivalTally``.
    package var timeline: [Double] = []

    /// Adds the median of latencies in nanoseconds, and their 99th percentile if there are at least a hundred.
    package mutating func add(_ latencies: Histogram) {
        details["p50_us"] = latencies.percentile(0.5).map { Double($0) / 1_000 }
        if latencies.count >= 100 { details["p99_us"] = latencies.percentile(0.99).map { Double($0) / 1_000 } }
    }
}

extension RecipeFigure {
    /// Creates the figure for the median of at least one time in milliseconds.
    package init(medianOf times: [Double]) {
        self.init(value: times.sorted()[times.count / 2], unit: .milliseconds)
        add(times.reduce(into: Histogram()) { $0.record(.milliseconds($1)) })
        details["p50_us"] = value * 1_000
    }
}

extension Histogram {
    /// Records a latency in nanoseconds.
    mutating func record(_ latency: Duration) { record(Int64(latency / .nanoseconds(1))) }
}

/// One recipe under load.
package struct RecipeMeasurement: Sendable {
    package let name: String
    package let text: String
    package var unit = RecipeFigure.Unit.perSecond
    package let run: @Sendable (RecipeEnvironment) async throws -> RecipeFigure

    /// The measurements that `conclave-bench` runs.
    package static let suite: [RecipeMeasurement] = [
        locks, readWriteLocks, elections, barriers, queues, naming, counters, groups, schedules, agreements,
    ].flatMap(\.self)

    /// All measurements, including those that take long, leave many nodes behind or need a relay.
    package static let all: [RecipeMeasurement] = [
        suite, crowdedLocks, crowdedReadWriteLocks, [concurrentPuts, concurrentIDs], fleets, roundTrips, bytes,
        jobOutages, crowds,
        ArrivingRecipe.allCases.map(\.capacity), ArrivingRecipe.allCases.map(\.arrivals),
    ].flatMap(\.self)

    /// The item that the measurements put into queues.
    static let item = [UInt8](repeating: 0, count: 100)

    package static func named(_ name: String) -> RecipeMeasurement? {
        all.first { $0.name == name } ?? crowd(named: name)
    }
}

/// Where and how long to measure.
package struct RecipeEnvironment: Sendable {
    package let servers: String
    let seconds: Double
    /// The parent node of this run, which keeps runs apart.
    package let folder: String
    /// The servers' processes, if they run on this machine and their processor time is to be included.
    package var processes: ServerProcess?
    /// The number of requests that arrive each second in an open-loop load.
    package var arrivalRate = 1_000
    /// The timeout of each arriving request.
    package var arrivalTimeout = Duration.milliseconds(200)
    /// The clients' option `maximumWaitersPerPath`.
    package var waiterLimit: Int?
    /// The TLS settings of all clients, if the servers need them.
    package var tls: ZooKeeperClient.TLS?
    /// An open-loop load calls this closure at the moment from which its timeline counts.
    package var onFirstArrival: @Sendable () -> Void = {}

    package init(servers: String, seconds: Double, folder: String) {
        self.servers = servers
        self.seconds = seconds
        self.folder = folder
    }

    /// Runs the body with `count` sessions, and closes them afterwards.
    func withClients<R: Sendable>(
        _ count: Int, instruments: (any ClientInstruments)? = nil,
        _ body: @Sendable ([ZooKeeperClient]) async throws -> R
    ) async throws -> R {
        ProcessStatistics.raiseDescriptorLimit()
        var options = ZooKeeperClient.Options()
        options.sessionTimeout = .seconds(30)
        options.instruments = instruments
        options.tls = tls
        options.maximumWaitersPerPath = waiterLimit
        var clients: [ZooKeeperClient] = []
        // Sessions that are opened together share a sync of the log.
        while clients.count < count {
            try await withThrowingTaskGroup(of: ZooKeeperClient.self) { [options] group in
                for _ in 0..<min(LoadConnection.sessionBatch, count - clients.count) {
                    group.addTask { try await ZooKeeperClient.connect(to: servers, options: options) }
                }
                for try await client in group { clients.append(client) }
            }
        }
        let result: R
        do {
            result = try await body(clients)
        } catch {
            for client in clients { await client.close() }
            throw error
        }
        await withTaskGroup(of: Void.self) { group in
            for client in clients { group.addTask { await client.close() } }
        }
        return result
    }

    /// Measures how many runs per second the bodies complete together. For several bodies, the figure also says how
    /// fairly the runs were shared.
    func rate(
        _ bodies: [@Sendable () async throws -> Void], closing clients: [ZooKeeperClient] = []
    ) async throws -> RecipeFigure {
        let outcome = try await repeating(bodies, closing: clients) { 0 }
        let runs = Double(outcome.counts.reduce(0, +))
        var figure = RecipeFigure(value: runs / (outcome.length / .seconds(1)), unit: .perSecond)
        figure.add(outcome.latencies)
        if bodies.count > 1 { figure.details["fairness"] = Self.fairness(outcome.counts) }
        return figure
    }

    /// Runs each body repeatedly in a task of its own until a ``RateWindow`` has closed, and then cancels the tasks.
    ///
    /// - Parameter clients: the clients to close at that point, so that their waiters do not leave the queue one by
    ///   one.
    func repeating(
        _ bodies: [@Sendable () async throws -> Void], closing clients: [ZooKeeperClient],
        meter: @escaping @Sendable () -> Int
    ) async throws -> RateWindow.Outcome {
        let window = Mutex(RateWindow(contenders: bodies.count, length: .seconds(seconds)))
        let start = ContinuousClock.now
        let advance: @Sendable (Int?) -> RateWindow.Outcome? = { contender in
            window.withLock {
                let now = ContinuousClock.now - start
                if let contender {
                    $0.completed(by: contender, now: now, meter: meter)
                } else {
                    $0.timePassed(now: now, meter: meter)
                }
                return $0.outcome
            }
        }
        let outcome = try await withThrowingTaskGroup(of: RateWindow.Outcome.self) { group in
            group.addTask {
                while true {
                    try await Task.sleep(for: .milliseconds(250))
                    if let outcome = advance(nil) { return outcome }
                }
            }
            for (contender, body) in bodies.enumerated() {
                group.addTask {
                    while true {
                        try Task.checkCancellation()
                        try await body()
                        if let outcome = advance(contender) { return outcome }
                    }
                }
            }
            // The first task to end has the outcome or an error. The errors of the other tasks only come from being
            // stopped.
            let first = await group.nextResult()
            group.cancelAll()
            await withTaskGroup(of: Void.self) { closing in
                for client in clients { closing.addTask { await client.close() } }
            }
            return try first?.get()
        }
        guard let outcome, outcome.counts.contains(where: { $0 > 0 }) else {
            throw LoadError("nothing was completed within the measured time")
        }
        return outcome
    }

    /// Returns Jain's fairness index. It is 1 if all counts are equal, and 1/n if one of n contenders got everything.
    static func fairness(_ counts: [Int]) -> Double {
        let sum = counts.reduce(0.0) { $0 + Double($1) }
        let squares = counts.reduce(0.0) { $0 + Double($1) * Double($1) }
        return squares > 0 ? sum * sum / (Double(counts.count) * squares) : 1
    }

    /// The median of what the body measured, in milliseconds, after one uncounted turn. On a slow machine, it stops
    /// early once it has five rounds and has used twenty times the measured time.
    func median(of rounds: Int, _ body: @Sendable (Int) async throws -> Duration) async throws -> RecipeFigure {
        _ = try await body(0)
        var times: [Double] = []
        let end = ContinuousClock.now + .seconds(20 * seconds)
        for round in 1...rounds where round <= 5 || .now < end {
            times.append(try await body(round) / .milliseconds(1))
        }
        return RecipeFigure(medianOf: times)
    }
}
