import ConclaveClient

/// Records the requests and replies of observed calls in order. Requests of background tasks are not included.
final class StepLog: Sendable {
    private let steps = Shared<[String]>([])

    func observe<R>(_ body: () async throws -> R) async rethrows -> R {
        try await ClientStep.$observer.withValue({ [steps] step in steps.change { $0.append(step) } }) {
            try await body()
        }
    }

    /// The number of waits for a reply. Requests that are sent before the next reply count as one round trip.
    var roundTrips: Int {
        let steps = steps.value
        return zip(steps, steps.dropFirst()).count { $0.hasPrefix("send") && $1.hasPrefix("answer") }
    }

    func count(_ prefix: String) -> Int { steps.value.count { $0.hasPrefix(prefix) } }

    /// Waits until `count` steps begin with the prefix, and then clears the log.
    func settle(at count: Int, _ prefix: String, with client: ZooKeeperClient) async throws {
        while self.count(prefix) < count { try await client.sync() }
        steps.change { $0 = [] }
    }

    /// The round trips of one call.
    static func roundTrips(of body: () async throws -> Void) async rethrows -> Int {
        let log = StepLog()
        try await log.observe(body)
        return log.roundTrips
    }
}

extension Live {
    /// A session whose bytes are counted.
    func connectCounted() async throws -> (client: ZooKeeperClient, relay: Relay) {
        let relay = try Relay()
        return (try await connect(to: relay.connectString), relay)
    }
}
