import Recipes
import Synchronization

/// The read/write lock under load, and the processor time that many readers cost.
extension RecipeMeasurement {
    static let readWriteLocks: [RecipeMeasurement] = [
        readers("rw-free", sessions: 1, text: "one client takes a free read lock and releases it"),
        readers("rw-readers-32", sessions: 32, text: "32 sessions take and release the same read lock"),
        RecipeMeasurement(name: "rw-mixed-32", text: "32 sessions share a read/write lock, and one turn in ten writes")
        {
            environment in
            try await environment.withClients(32) { clients in
                try await environment.rate(
                    clients.enumerated().map { index, client in
                        mixing(ReadWriteLock(client, at: environment.folder + "/rw"), firstTurn: index)
                    }, closing: clients)
            }
        },
    ]

    static let crowdedReadWriteLocks: [RecipeMeasurement] =
        [
            readers("rw-readers-1000", sessions: 1_000, text: "1,000 sessions take and release the same read lock"),
            readers("rw-tasks-1000", sessions: 1, tasksEach: 1_000, text: "the same by 1,000 tasks of one client"),
        ]
        + [320, 3_200].flatMap { count in
            [
                holding(count, "together", sessions: 1, concurrency: count, text: "requested at once by one client"),
                holding(count, "sessions", sessions: 32, concurrency: count, text: "requested at once by 32 clients"),
                holding(count, "in-turn", sessions: 32, concurrency: 1, text: "requested one by one by 32 clients"),
            ]
        }

    private static func readers(_ name: String, sessions: Int, tasksEach: Int = 1, text: String) -> RecipeMeasurement {
        RecipeMeasurement(name: name, text: text) { environment in
            try await environment.withClients(sessions) { clients in
                let bodies = clients.flatMap { client -> [@Sendable () async throws -> Void] in
                    let lock = ReadWriteLock(client, at: environment.folder + "/rw")
                    return Array(repeating: { await (try lock.acquireRead()).release() }, count: tasksEach)
                }
                return try await environment.rate(bodies, closing: clients)
            }
        }
    }

    /// Returns a body that takes the write lock in every tenth turn, and the read lock otherwise.
    private static func mixing(_ lock: ReadWriteLock, firstTurn: Int) -> @Sendable () async throws -> Void {
        let turns = Atomic(firstTurn)
        return {
            let isWriter = turns.add(1, ordering: .relaxed).oldValue.isMultiple(of: 10)
            let grant = try await (isWriter ? lock.acquireWrite() : lock.acquireRead())
            await grant.release()
        }
    }

    /// Measures the processor time that it takes to acquire `count` read locks, hold them all, and release them.
    ///
    /// The figure is the median of five rounds after a warm-up round. It includes the servers if their processes are
    /// known.
    private static func holding(
        _ count: Int, _ shape: String, sessions: Int, concurrency: Int, text: String
    ) -> RecipeMeasurement {
        RecipeMeasurement(
            name: "hold-\(shape)-\(count)", text: "processor time of \(count) read locks, \(text)", unit: .milliseconds
        ) { environment in
            try await environment.withClients(sessions) { clients in
                let locks = clients.map { ReadWriteLock($0, at: environment.folder + "/rw") }
                func used() -> (client: Double, servers: Double) {
                    (Generator.processorSeconds() * 1e3, (environment.processes?.processorSeconds() ?? 0) * 1e3)
                }
                var rounds: [(client: Double, servers: Double)] = []
                for _ in 0...5 {
                    let before = used()
                    try await hold(count, of: locks, concurrency: concurrency)
                    let after = used()
                    rounds.append((after.client - before.client, after.servers - before.servers))
                }
                let median = rounds.dropFirst().sorted { $0.client + $0.servers < $1.client + $1.servers }[2]
                return RecipeFigure(
                    value: median.client + median.servers, unit: .milliseconds,
                    details: ["client_ms": median.client, "servers_ms": median.servers])
            }
        }
    }

    private static func hold(_ count: Int, of locks: [ReadWriteLock], concurrency: Int) async throws {
        let grants = try await withThrowingTaskGroup(of: LockGrant.self) { group in
            var grants: [LockGrant] = []
            for index in 0..<count {
                if index >= concurrency, let grant = try await group.next() { grants.append(grant) }
                group.addTask { try await locks[index % locks.count].acquireRead() }
            }
            for try await grant in group { grants.append(grant) }
            return grants
        }
        // A lock that is held for 20 ms costs one more request. Without this pause, only large rounds would pay for it.
        try await Task.sleep(for: .milliseconds(100))
        await withDiscardingTaskGroup { group in
            for grant in grants { group.addTask { await grant.release() } }
        }
    }
}
