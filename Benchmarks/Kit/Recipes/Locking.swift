import Recipes
import Synchronization

extension RecipeMeasurement {
    static let locks: [RecipeMeasurement] =
        [
            RecipeMeasurement(
                name: "two-writes", text: "an ephemeral sequential node made and deleted: the most that lock can reach"
            ) { environment in
                try await environment.withClients(1) { clients in
                    let (client, parent) = (clients[0], environment.folder + "/writes")
                    try await client.ensurePath(parent)
                    return try await environment.rate([
                        { try await client.delete(client.create(parent + "/n-", mode: .ephemeralSequential).path) }
                    ])
                }
            },
            RecipeMeasurement(name: "lock", text: "one client takes a free lock and gives it up") { environment in
                try await environment.withClients(1) { clients in
                    let lock = DistributedLock(clients[0], at: environment.folder + "/lock")
                    return try await environment.rate([{ await (try lock.acquire()).release() }])
                }
            },
            RecipeMeasurement(name: "lock-per-key", text: "the same with a new key below an existing parent each time")
            {
                environment in
                try await environment.withClients(1) { clients in
                    let parent = environment.folder + "/keys"
                    try await clients[0].ensurePath(parent)
                    let keys = Atomic(0)
                    return try await environment.rate([
                        {
                            let key = keys.add(1, ordering: .relaxed).newValue
                            await (try DistributedLock(clients[0], at: "\(parent)/\(key)").acquire()).release()
                        }
                    ])
                }
            },
        ] + [8, 32, 128].map { handoffs($0) } + [tasks(1_000)]

    static let crowdedLocks = [handoffs(1_000), tasks(10_000), newKeys, lockedAdditions]

    private static let newKeys = RecipeMeasurement(name: "new-keys-32", text: "lock-per-key by 32 tasks of one client")
    {
        environment in
        try await environment.withClients(1) { clients in
            let keys = Atomic(0)
            let body: @Sendable () async throws -> Void = {
                let key = keys.add(1, ordering: .relaxed).newValue
                try await DistributedLock(clients[0], at: "\(environment.folder)/\(key)").withLock { _ in }
            }
            return try await environment.rate(Array(repeating: body, count: 32))
        }
    }

    /// Bodies that take the same lock through one client. A hold that is lost makes them throw.
    static func lockingTasks(
        _ count: Int, of client: ZooKeeperClient, _ environment: RecipeEnvironment
    ) -> [@Sendable () async throws -> Void] {
        let lock = DistributedLock(client, at: environment.folder + "/tasks")
        return Array(repeating: { try await lock.withLock { _ in } }, count: count)
    }

    private static func tasks(_ count: Int) -> RecipeMeasurement {
        RecipeMeasurement(
            name: "tasks-\(count)", text: "a lock goes from one to the next of \(count) tasks of one client"
        ) {
            environment in
            try await environment.withClients(1) { clients in
                try await environment.rate(lockingTasks(count, of: clients[0], environment), closing: clients)
            }
        }
    }

    /// Measures hand-offs among `count` sessions that all compete for the same lock all the time.
    private static func handoffs(_ count: Int) -> RecipeMeasurement {
        RecipeMeasurement(name: "handoff-\(count)", text: "a lock goes from one to the next of \(count) sessions") {
            environment in
            try await environment.withClients(count) { clients in
                let path = environment.folder + "/handoff"
                return try await environment.rate(
                    clients.map { client in
                        let lock = DistributedLock(client, at: path)
                        return { await (try lock.acquire()).release() }
                    }, closing: clients)
            }
        }
    }
}
