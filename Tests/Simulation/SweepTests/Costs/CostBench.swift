import ConclaveClient
import Recipes
import TestLanes
import Testing
import VirtualTime

/// One situation of one recipe, whose traffic is counted at two sizes.
struct CostCase: Sendable {
    /// The counts for each unit of the situation, such as one job or one second of one client.
    typealias Counts = [Double]

    let name: String
    /// The smaller size. The larger one is ten times as much.
    var size = 10
    let run: @Sendable (CostBench) async throws -> Counts
}

/// The server and the clients of one run of a ``CostCase``, on virtual time.
struct CostBench: Sendable {
    static let path = "/cost"

    let size: Int
    /// A client whose traffic is not counted.
    let outsider: ZooKeeperClient
    private let server: TestServer
    private let meter: TrafficMeter

    init(size: Int, server: TestServer, hasExtensions: Bool) async throws {
        (self.size, self.server) = (size, server)
        meter = try TrafficMeter(before: server, hidesExtensions: !hasExtensions)
        outsider = try await ZooKeeperClient.connect(to: server.connectString)
    }

    /// Connects clients whose traffic is counted.
    func clients(_ count: Int) async throws -> [ZooKeeperClient] {
        var clients: [ZooKeeperClient] = []
        for _ in 0..<count { clients.append(try await ZooKeeperClient.connect(to: meter.connectString)) }
        return clients
    }

    func pause(_ duration: Duration) async throws { try await outsider.runtime.sleep(for: duration) }

    /// Starts `work` for each value, spread over one second, and then lets the clients settle. The work may run until
    /// the end of the case.
    @discardableResult
    func start<Value: Sendable>(
        _ values: [Value], _ work: @escaping @Sendable (Value) async throws -> Void
    ) async throws -> [Task<Void, any Error>] {
        var tasks: [Task<Void, any Error>] = []
        for value in values {
            tasks.append(startTask { try await work(value) })
            try await pause(.seconds(1) / values.count)
        }
        try await pause(.seconds(3))
        return tasks
    }

    /// Counts the traffic during `body` and the following tenth of a second, and divides it by `units`.
    func count(per units: Int, _ body: () async throws -> Void) async throws -> CostCase.Counts {
        _ = meter.take()
        try await body()
        try await pause(.milliseconds(100))
        let traffic = meter.take()
        return [traffic.requests, traffic.bytes, traffic.notifications].map { Double($0) / Double(units) }
    }

    /// Counts the traffic of one second for each of `units` idle clients or paths.
    func countIdle(per units: Int) async throws -> CostCase.Counts {
        try await count(per: 10 * units) { try await pause(.milliseconds(9_900)) }
    }

    /// Counts the traffic of each of `units` clients during an outage of two seconds and the three seconds after it.
    func countOutage(per units: Int) async throws -> CostCase.Counts {
        try await count(per: units) {
            try await server.interrupt(.seconds(2))
            try await pause(.seconds(3))
        }
    }
}
