import Foundation
import Recipes
import Synchronization

/// The calls whose cost could grow with the size of a fleet. A name is `crowd-KIND-SIZE`, and any size may be named.
extension RecipeMeasurement {
    private typealias Run = @Sendable (RecipeEnvironment, _ size: Int) async throws -> RecipeFigure

    private struct Kind: Sendable {
        let name: String
        let text: String
        let unit: RecipeFigure.Unit
        let run: Run

        func measurement(_ size: Int) -> RecipeMeasurement {
            RecipeMeasurement(name: "crowd-\(name)-\(size)", text: text, unit: unit) { try await run($0, size) }
        }
    }

    /// Something that is released after the measured time.
    private struct Held: Sendable {
        let release: @Sendable () async -> Void
    }

    /// One size of each kind, for the help.
    static let crowds = kinds.map { $0.measurement(100) }

    static func crowd(named name: String) -> RecipeMeasurement? {
        guard let size = name.split(separator: "-").last.flatMap({ Int($0) }), size > 0 else { return nil }
        return kinds.map { $0.measurement(size) }.first { $0.name == name }
    }

    private static let kinds: [Kind] = [
        Kind(name: "counter", text: "so many sessions add to one counter; any size works", unit: .perSecond) {
            try await busy($0, sessions: $1, add).rate
        },
        Kind(name: "counter-wait", text: "the longest of those additions", unit: .milliseconds) {
            try await busy($0, sessions: $1, add).longest
        },
        Kind(name: "update", text: "so many sessions update one value", unit: .perSecond) {
            try await busy($0, sessions: $1, update).rate
        },
        Kind(name: "update-wait", text: "the longest of those updates", unit: .milliseconds) {
            try await busy($0, sessions: $1, update).longest
        },
        Kind(name: "publish", text: "so many sessions publish one value", unit: .perSecond) {
            try await busy($0, sessions: $1) { try await SharedConfiguration<Routes>($0, at: $1).publish(Routes()) }
                .rate
        },
        Kind(name: "put", text: "so many sessions put into a queue with a high limit", unit: .perSecond) {
            environment, size in
            try await environment.withClients(size) { clients in
                try await environment.rate(
                    clients.map {
                        let queue = DistributedQueue<[UInt8]>($0, at: environment.folder + "/queue", limit: 1_000_000)
                        return { try await queue.put(item) }
                    })
            }
        },
        together("additions", "add to a counter") { client, path, _ in try await add(client, path) },
        together("numbers", "take a worker number") { client, path, size in
            let slot = try await WorkerSlots(client, at: path, count: size).acquire()
            return Held { await slot.release() }
        },
        together("blocks", "reserve a block of ids") { client, path, _ in
            try await SequentialIDs(client, at: path, form: .blocks(of: 1_000)).next()
        },
        together("barrier", "enter and leave a double barrier") { client, path, size in
            try await DoubleBarrier(client, at: path, count: size).enter().leave()
        },
        Kind(name: "barrier-cpu", text: "the processor time of one member of that barrier", unit: .milliseconds) {
            environment, size in
            try await environment.withClients(size) { clients in
                try await environment.median(of: 5) { round in
                    let start = processorTime()
                    _ = try await all(clients) {
                        try await DoubleBarrier($0, at: "\(environment.folder)/\(round)", count: size).together {}
                    }
                    return (processorTime() - start) / size
                }
            }
        },
        Kind(name: "pick", text: "picks among so many instances of a service", unit: .perSecond) { environment, size in
            try await withInstances(environment, size) { services in
                let directory = services.directory(of: "orders")
                try await directory.ready()
                let (picker, start) = (ServicePicker(directory), ContinuousClock.now)
                var picks = 0.0
                while .now - start < .seconds(environment.seconds) {
                    for _ in 0..<100 where picker.pick() != nil { picks += 1 }
                }
                return RecipeFigure(value: picks / ((.now - start) / .seconds(1)), unit: .perSecond)
            }
        },
        Kind(
            name: "directory", text: "a directory of so many instances loads, until its first pick", unit: .milliseconds
        ) {
            environment, size in
            try await withInstances(environment, size) { services in
                try await environment.median(of: 5) { _ in
                    let (start, directory) = (ContinuousClock.now, services.directory(of: "orders"))
                    try await directory.ready()
                    guard ServicePicker(directory).pick() != nil else { throw LoadError("the directory is empty") }
                    let time = ContinuousClock.now - start
                    await directory.close()
                    return time
                }
            }
        },
        Kind(name: "cache", text: "a subtree cache loads so many nodes of 100 bytes", unit: .milliseconds) {
            environment, size in
            try await environment.withClients(1) { clients in
                for start in stride(from: 0, to: size, by: 1_000) {
                    try await clients[0].transaction(
                        (start..<min(start + 1_000, size)).map { .create("\(environment.folder)/\($0)", item) })
                }
                return try await environment.median(of: 5) { _ in
                    let (start, cache) = (ContinuousClock.now, SubtreeCache(clients[0], at: environment.folder))
                    try await cache.ready()
                    let time = ContinuousClock.now - start
                    await cache.close()
                    return time
                }
            }
        },
        Kind(name: "setting", text: "reading a setting of so many KB, in multiples of JSONDecoder's time", unit: .ratio)
        {
            try await setting($0, kilobytes: $1)
        },
    ]

    private static func processorTime() -> Duration { .seconds(Generator.processorSeconds()) }

    /// Makes a call with each client at the same time, and returns the results.
    private static func all(
        _ clients: [ZooKeeperClient], _ call: @escaping @Sendable (ZooKeeperClient) async throws -> any Sendable
    ) async throws -> [any Sendable] {
        try await withThrowingTaskGroup(of: (any Sendable).self) { group in
            for client in clients { group.addTask { try await call(client) } }
            var results: [any Sendable] = []
            for try await result in group { results.append(result) }
            return results
        }
    }

    private static func together(
        _ name: String, _ text: String,
        _ call: @escaping @Sendable (ZooKeeperClient, _ path: String, _ size: Int) async throws -> any Sendable
    ) -> Kind {
        Kind(name: name, text: "so many sessions \(text) together", unit: .milliseconds) { environment, size in
            try await environment.withClients(size) { clients in
                try await environment.median(of: max(5, 200 / size)) { round in
                    let start = ContinuousClock.now
                    let results = try await all(clients) { try await call($0, "\(environment.folder)/\(round)", size) }
                    let time = ContinuousClock.now - start
                    for case let held as Held in results { await held.release() }
                    return time
                }
            }
        }
    }

    private static func add(_ client: ZooKeeperClient, _ path: String) async throws {
        try await SharedCounter(client, at: path).add(1)
    }

    private static func update(_ client: ZooKeeperClient, _ path: String) async throws {
        try await SharedConfiguration<Routes>(client, at: path).update { $0 ?? Routes() }
    }

    /// Lets the sessions repeat a call for the measured time. The calls that are still waiting then count as far as
    /// they have got, so that a starved session shows.
    private static func busy(
        _ environment: RecipeEnvironment, sessions: Int,
        _ call: @escaping @Sendable (ZooKeeperClient, _ path: String) async throws -> Void
    ) async throws -> (rate: RecipeFigure, longest: RecipeFigure) {
        try await environment.withClients(sessions) { clients in
            let longest = Mutex(Duration.zero)
            let rate = try await environment.rate(
                clients.map { client in
                    {
                        let start = ContinuousClock.now
                        defer { longest.withLock { $0 = max($0, .now - start) } }
                        try await call(client, environment.folder + "/busy")
                    }
                })
            return (rate, RecipeFigure(value: longest.withLock { $0 } / .milliseconds(1), unit: .milliseconds))
        }
    }

    private static func withInstances(
        _ environment: RecipeEnvironment, _ count: Int,
        _ body: @Sendable (Services<String>) async throws -> RecipeFigure
    ) async throws -> RecipeFigure {
        try await environment.withClients(2) { clients in
            let registrations = try await all(Array(repeating: clients[0], count: count)) {
                try await Services<String>($0, at: environment.folder)
                    .register(.init(service: "orders", address: "10.0.0.7", port: 8080))
            }
            defer { withExtendedLifetime(registrations) {} }
            return try await body(Services(clients[1], at: environment.folder))
        }
    }

    private struct Routes: Codable, ConfigurationValue {
        struct Route: Codable {
            let host: String
            let port: Int
            let weight: Double
            let isEnabled: Bool
            let tags: [String]
            var note: String?
        }

        var routes: [Route] = []
    }

    /// Compares the processor time of `current()`, which includes the request, with that of `JSONDecoder` alone.
    private static func setting(_ environment: RecipeEnvironment, kilobytes: Int) async throws -> RecipeFigure {
        let routes = (0..<kilobytes * 10).map {
            Routes.Route(
                host: "host-\(10_000 + $0).example", port: 8_080, weight: 0.25, isEnabled: true, tags: ["eu", "blue"])
        }
        let data = Data(try Routes(routes: routes).configurationBytes())
        return try await environment.withClients(1) { clients in
            let setting = SharedConfiguration<Routes>(clients[0], at: environment.folder + "/setting")
            try await setting.publish(Routes(routes: routes))
            var ratios: [Double] = []
            for _ in 0..<11 {
                let start = processorTime()
                _ = try await setting.current()
                let middle = processorTime()
                _ = try JSONDecoder().decode(Routes.self, from: data)
                ratios.append((middle - start) / (processorTime() - middle))
            }
            return RecipeFigure(value: ratios.sorted()[5], unit: .ratio)
        }
    }
}
