import ConclaveCore
import Recipes
import Synchronization

/// Sessions that take turns at a lock, and add to a counter with plain reads and writes while their servers fail.
private final class LockedAdditions: Sendable {
    private struct Tally {
        var isHeld = false
        var lastToken: FencingToken?
        var lastGrant = ContinuousClock.now
        /// The highest value that a holder has written and seen confirmed.
        var confirmed = 0
        var counts = ["completed": 0.0, "unanswered": 0, "overlaps": 0, "falling_tokens": 0, "stale_reads": 0]
        var longestPause = Duration.zero
    }

    private let counter: String
    private let tally = Mutex(Tally())

    init(at counter: String) { self.counter = counter }

    func add(under grant: LockGrant, with client: ZooKeeperClient) async throws {
        tally.withLock { tally in
            if exchange(&tally.isHeld, with: true) { tally.counts["overlaps", default: 0] += 1 }
            if let last = exchange(&tally.lastToken, with: grant.token), last >= grant.token {
                tally.counts["falling_tokens", default: 0] += 1
            }
            tally.longestPause = max(tally.longestPause, .now - exchange(&tally.lastGrant, with: .now))
        }
        defer { tally.withLock { $0.isHeld = false } }
        let value = try await read(with: client)
        tally.withLock { if value < $0.confirmed { $0.counts["stale_reads", default: 0] += 1 } }
        do throws(ZooKeeperError) {
            try await client.setData(at: counter, to: Array("\(value + 1)".utf8))
            tally.withLock {
                $0.confirmed = max($0.confirmed, value + 1)
                $0.counts["completed", default: 0] += 1
            }
        } catch {
            guard error.code == .connectionLoss else { throw error }
            tally.withLock { $0.counts["unanswered", default: 0] += 1 }
        }
    }

    func read(with client: ZooKeeperClient) async throws -> Int {
        while true {
            do throws(ZooKeeperError) {
                return Int(String(decoding: try await client.data(at: counter).bytes, as: UTF8.self)) ?? 0
            } catch {
                guard error.code == .connectionLoss else { throw error }
            }
        }
    }

    func figure(counter: Int, seconds: Double) -> RecipeFigure {
        tally.withLock { tally in
            var details = tally.counts
            (details["counter"], details["longest_pause_ms"]) = (Double(counter), tally.longestPause / .milliseconds(1))
            return RecipeFigure(value: Double(counter) / seconds, unit: .perSecond, details: details)
        }
    }
}

extension RecipeMeasurement {
    static let lockedAdditions = RecipeMeasurement(
        name: "locked-additions-16", text: "16 sessions add to a counter under one lock; --json shows what went wrong"
    ) { environment in
        try await environment.withClients(16) { clients in
            let additions = LockedAdditions(at: try await clients[0].create(environment.folder + "/counter").path)
            for client in clients { try await client.sync() }
            let end = ContinuousClock.now + .seconds(environment.seconds)
            environment.onFirstArrival()
            try await withThrowingTaskGroup(of: Void.self) { group in
                for client in clients {
                    let lock = DistributedLock(client, at: environment.folder + "/lock")
                    group.addTask {
                        while .now < end {
                            try await lock.withLock { try await additions.add(under: $0, with: client) }
                        }
                    }
                }
                try await group.waitForAll()
            }
            try await clients[0].sync()
            return additions.figure(counter: try await additions.read(with: clients[0]), seconds: environment.seconds)
        }
    }
}
