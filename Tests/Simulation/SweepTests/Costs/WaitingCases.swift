import ConclaveClient
import Recipes
import TestLanes
import Testing
import VirtualTime

/// A recipe at which clients wait until another client lets them go on.
struct WaitingRecipe: Sendable {
    typealias Release = @Sendable () async throws -> Void

    let name: String
    /// Makes the calls of ``use`` wait until the result is called.
    let block: @Sendable (ZooKeeperClient, _ path: String) async throws -> Release
    let use: @Sendable (ZooKeeperClient, _ path: String) async throws -> Void
    /// Whether the waiters form a line, which a newcomer must join.
    var hasLine = true

    static let all = [lock, sharedLock, election, gate, configuration]

    private static let lock = WaitingRecipe(name: "lock") { client, path in
        let grant = try await DistributedLock(client, at: path).acquire()
        return { await grant.release() }
    } use: {
        try await DistributedLock($0, at: $1).withLock { _ in }
    }

    private static let sharedLock = WaitingRecipe(name: "shared-lock") { client, path in
        let grant = try await ReadWriteLock(client, at: path).acquireWrite()
        return { await grant.release() }
    } use: {
        try await ReadWriteLock($0, at: $1).withReadLock { _ in }
    }

    private static let election = WaitingRecipe(name: "election") { client, path in
        let term = try await MasterElection(client, at: path).campaign()
        return { await term.resign() }
    } use: {
        try await MasterElection($0, at: $1).whileLeader { _ in }
    }

    private static let gate = WaitingRecipe(
        name: "gate",
        block: { client, path in
            try await Gate(client, at: path).close()
            return { try await Gate(client, at: path).open() }
        }, use: { try await Gate($0, at: $1).pass() }, hasLine: false)

    private static let configuration = WaitingRecipe(
        name: "configuration",
        block: { client, path in
            try await SharedConfiguration<String>(client, at: path).publish("old")
            return { try await SharedConfiguration<String>(client, at: path).publish("new") }
        },
        use: { client, path in
            for try await revision in SharedConfiguration<String>(client, at: path).updates
            where revision.value == "new" { return }
        }, hasLine: false)

    var cases: [CostCase] {
        let path = CostBench.path
        @Sendable func wait(_ bench: CostBench, tasks: Int = 1) async throws -> (Release, [Task<Void, any Error>]) {
            let (release, clients) = (try await block(bench.outsider, path), try await bench.clients(bench.size))
            return (release, try await bench.start((0..<tasks).flatMap { _ in clients }) { try await use($0, path) })
        }
        let backlog = CostCase(name: name + "/backlog", size: 100) { bench in
            let release = try await block(bench.outsider, path)
            defer { withExtendedLifetime(release) {} }
            try await bench.start(Array(0..<bench.size)) { _ in try await use(bench.outsider, path) }
            let newcomers = try await bench.clients(10)
            // A client learns of the server's extensions from its first reply.
            for client in newcomers { try await client.sync() }
            return try await bench.count(per: 10) { try await bench.start(newcomers) { try await use($0, path) } }
        }
        return [
            CostCase(name: name + "/idle") { bench in
                let (release, _) = try await wait(bench)
                defer { withExtendedLifetime(release) {} }
                return try await bench.countIdle(per: bench.size)
            },
            CostCase(name: name + "/steady") { bench in
                try await block(bench.outsider, path)()
                let clients = try await bench.clients(bench.size)
                for client in clients { try await use(client, path) }
                return try await bench.count(per: 200) {
                    for turn in 0..<200 { try await use(clients[turn % clients.count], path) }
                }
            },
            CostCase(name: name + "/burst") { bench in
                let (release, tasks) = try await wait(bench, tasks: 4)
                return try await bench.count(per: tasks.count) {
                    try await release()
                    for task in tasks { try await task.value }
                }
            },
            CostCase(name: name + "/paths") { bench in
                let (paths, client) = ((0..<bench.size).map { "\(path)/\($0)" }, try await bench.clients(1)[0])
                var releases: [Release] = []
                defer { withExtendedLifetime(releases) {} }
                for path in paths { releases.append(try await block(bench.outsider, path)) }
                try await bench.start(paths) { try await use(client, $0) }
                return try await bench.countIdle(per: 1)
            },
            CostCase(name: name + "/outage") { bench in
                let (release, _) = try await wait(bench)
                defer { withExtendedLifetime(release) {} }
                return try await bench.countOutage(per: bench.size)
            },
        ] + (hasLine ? [backlog] : [])
    }
}

extension CostCase {
    /// The cases of the recipes that no outsider can block: barriers that wait for their own members, publishers and
    /// ids.
    static let others = [
        rounds(of: "count-barrier") { _ = try await CountBarrier($0, at: CostBench.path, count: $1).pass() },
        rounds(of: "double-barrier") { try await DoubleBarrier($0, at: CostBench.path, count: $1).together {} },
        publications(of: "publish-text") { "\($0)" },
        publications(of: "publish-fields") { ["rate": $0] },
        publications(of: "publish-history", historyLimit: 10) { ["rate": $0] },
        CostCase(name: "ids/steady") { bench in
            let generators = try await generators(bench, paths: 1)
            return try await bench.count(per: 200) {
                for turn in 0..<200 { _ = try await generators[turn % generators.count].next() }
            }
        },
        CostCase(name: "ids/burst") { bench in
            let generators = try await generators(bench, paths: 1)
            return try await bench.count(per: 20 * bench.size) {
                let tasks = generators.flatMap { ids in (0..<20).map { _ in startTask { try await ids.next() } } }
                for task in tasks { _ = try await task.value }
            }
        },
        CostCase(name: "ids/paths") { bench in
            let generators = try await generators(bench, paths: bench.size)
            defer { withExtendedLifetime(generators) {} }
            return try await bench.countIdle(per: 1)
        },
        CostCase(name: "ids/outage") { bench in
            let generators = try await generators(bench, paths: 1)
            defer { withExtendedLifetime(generators) {} }
            return try await bench.countOutage(per: bench.size)
        },
        CostCase(name: "double-barrier/late") { bench in
            let barriers = try await bench.clients(bench.size).map {
                DoubleBarrier($0, at: CostBench.path, count: bench.size)
            }
            var members: [DoubleBarrier.Member] = []
            for task in barriers.map({ barrier in startTask { try await barrier.enter() } }) {
                members.append(try await task.value)
            }
            defer { withExtendedLifetime(members) {} }
            return try await bench.count(per: 1) { members.append(try await barriers[0].enter()) }
        },
    ]

    /// Counts the traffic of each member in each of three rounds.
    private static func rounds(
        of name: String, _ pass: @escaping @Sendable (ZooKeeperClient, _ count: Int) async throws -> Void
    ) -> CostCase {
        CostCase(name: name + "/steady") { bench in
            let clients = try await bench.clients(bench.size)
            return try await bench.count(per: 3 * bench.size) {
                let tasks = clients.map { client in startTask { for _ in 0..<3 { try await pass(client, bench.size) } }
                }
                for task in tasks { try await task.value }
            }
        }
    }

    /// Counts the traffic of publishers with default options, after a first value that may have begun a history.
    private static func publications<Value: Codable & Sendable>(
        of name: String, historyLimit: Int = 0, _ value: @escaping @Sendable (Int) -> Value
    ) -> CostCase {
        CostCase(name: name + "/steady") { bench in
            try await SharedConfiguration(
                bench.outsider, at: CostBench.path, options: .init(historyLimit: historyLimit)
            )
            .publish(value(0))
            let publishers = try await bench.clients(bench.size).map {
                SharedConfiguration<Value>($0, at: CostBench.path)
            }
            for publisher in publishers { try await publisher.publish(value(0)) }
            return try await bench.count(per: 200) {
                for turn in 0..<200 { try await publishers[turn % publishers.count].publish(value(turn)) }
            }
        }
    }

    /// Returns `size` generators that have each issued an id: of many clients at one path, or of one client at many.
    private static func generators(_ bench: CostBench, paths: Int) async throws -> [SequentialIDs] {
        let generators = try await bench.clients(bench.size / paths).flatMap { client in
            (0..<paths).map { SequentialIDs(client, at: "\(CostBench.path)/\($0)") }
        }
        for ids in generators { _ = try await ids.next() }
        try await bench.pause(.seconds(3))
        return generators
    }
}
