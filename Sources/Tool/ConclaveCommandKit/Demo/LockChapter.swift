import ConclaveClient
import ConclaveCore
import Recipes
import Synchronization

/// Demonstrates a lock, under which several clients increment a counter node.
struct LockChapter: Sendable {
    private struct Observed {
        var inside = 0
        var mostInside = 0
        var tokens: [FencingToken] = []
        var grants: [String: Int] = [:]
    }

    /// Records entries into the critical section independently of the lock, so that mutual exclusion can be checked.
    private final class Observer: Sendable {
        private let state = Mutex(Observed())

        var observed: Observed { state.withLock(\.self) }

        func entered(_ grant: LockGrant, _ worker: String) {
            state.withLock { state in
                state.inside += 1
                state.mostInside = max(state.mostInside, state.inside)
                state.tokens.append(grant.token)
                state.grants[worker, default: 0] += 1
            }
        }

        /// Records an exit from the critical section, and returns the number of grants so far.
        func left() -> Int {
            state.withLock { state in
                state.inside -= 1
                return state.tokens.count
            }
        }
    }

    static let counterPath = "/demo/orders/count"
    private static let lockPath = "/demo/locks/orders"
    private static let workers = ["anna", "boris", "chiara", "daan"]
    private static let rounds = 25
    static var increments: Int { workers.count * rounds }
    /// The number of grants that are printed individually.
    private static let printedGrants = 6

    static func tell(_ world: DemoWorld, _ story: Story) async throws {
        story.chapter(
            1, "A lock", "four clients increment a counter; a read and a write are two requests, so they need a lock")
        let setUp = try await world.connect()
        try await setUp.ensurePath("/demo/orders")
        try await setUp.create(counterPath, Array("0".utf8))
        let observer = Observer()
        let begin = ContinuousClock.now
        try await withThrowingTaskGroup(of: Void.self) { group in
            for worker in workers {
                let client = try await world.connect()
                group.addTask {
                    let lock = DistributedLock(client, at: lockPath, identity: worker)
                    for _ in 0..<rounds {
                        try await lock.withLock { grant in
                            observer.entered(grant, worker)
                            let number = try await count(client, grant)
                            guard observer.left() <= printedGrants else { return }
                            story.tell(worker, "has the lock, token \(grant.token), counts \(number)")
                        }
                    }
                }
            }
            try await group.waitForAll()
        }
        let time = ContinuousClock.now - begin
        story.tell(
            "all",
            story.dim("… and so on") + ": \(increments) turns in \(DurationText.format(time)), "
                + "\(DurationText.format(time / increments)) each")
        try await check(setUp, observer.observed, story)
        await world.closeClients()
    }

    private static func count(_ client: ZooKeeperClient, _ grant: LockGrant) async throws -> Int {
        let node = try await client.data(at: counterPath)
        let next = (Int(String(decoding: node.bytes, as: UTF8.self)) ?? 0) + 1
        try await grant.guarded([.setData(counterPath, Array("\(next)".utf8), version: nil)])
        return next
    }

    private static func check(_ client: ZooKeeperClient, _ observed: Observed, _ story: Story) async throws {
        // This client's server may not have applied the last writes of the other clients yet.
        let node = try await client.data(at: counterPath, consistency: .latest)
        let counted = Int(String(decoding: node.bytes, as: UTF8.self)) ?? -1
        story.check("counted to \(counted) in \(increments) turns: no update was lost", counted == increments)
        story.check("the lock never had two holders (at most \(observed.mostInside))", observed.mostInside == 1)
        let isGrowing = zip(observed.tokens, observed.tokens.dropFirst()).allSatisfy { $0 < $1 }
        story.check("every fencing token was greater than its predecessor", isGrowing)
        let turns = workers.map { observed.grants[$0] ?? 0 }
        story.check("every client held the lock \(rounds) times", turns.allSatisfy { $0 == rounds })
    }
}
