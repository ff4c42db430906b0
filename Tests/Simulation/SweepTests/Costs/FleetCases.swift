import ConclaveClient
import Recipes
import Synchronization
import TestLanes
import Testing
import VirtualTime

extension CostCase {
    /// The cases of the remaining recipes, each in the situation in which its cost is most likely to grow.
    static let fleets: [CostCase] = [starts, holders, followers, duties].flatMap(\.self)

    private static let path = CostBench.path

    /// A number of calls that several clients share.
    private final class Budget: Sendable {
        private let left: Atomic<Int>

        init(_ count: Int) { left = Atomic(count) }

        func take() -> Bool { left.subtract(1, ordering: .relaxed).newValue >= 0 }
    }

    private static let starts: [CostCase] = [
        start("worker-numbers", size: 30) { client, _ in try await WorkerSlots(client, at: path, count: 1_024).acquire()
        },
        start("id-blocks", size: 30) { client, _ in
            try await SequentialIDs(client, at: path, form: .blocks(of: 1_000)).next()
        },
        start("shared-value") { client, _ in try await SharedValue<Int32>(client, at: path).update { ($0 ?? 0) + 1 } },
        start("configuration-set") { client, _ in
            try await ConfigurationSet(client, at: path).update { try $0.set("key", to: "value") }
        },
        start("semaphore") { client, _ in try await DistributedSemaphore(client, at: path, limit: 4).withLease { _ in }
        },
        start("multi-lock") { client, _ in
            try await MultiLock(client, at: [path + "/a", path + "/b"]).withLock { _ in }
        },
        start("once") { client, _ in _ = try await Once(client, at: path).run { _ in } },
        start("latch", size: 30) { client, size in
            let latch = CountDownLatch(client, at: path, count: size)
            try await latch.countDown()
            return try await latch.wait()
        },
        CostCase(name: "counter/busy", size: 50) { bench in
            let clients = try await bench.clients(bench.size)
            let budget = Budget(4 * bench.size)
            return try await bench.count(per: 4 * bench.size) {
                let tasks = clients.map { client in
                    startTask {
                        while budget.take() { try await SharedCounter(client, at: path).add(1) }
                    }
                }
                for task in tasks { try await task.value }
            }
        },
    ]

    private static let holders: [CostCase] = [
        beside("semaphore") { client, _ in try await DistributedSemaphore(client, at: path, limit: 1_000).acquire() },
        beside("group") { client, name in try await Group(client, at: path).join(as: name) },
        beside("progress") { client, name in try await ProgressBoard(client, at: path).start(name) },
        beside("services", register),
    ]

    private static let followers: [CostCase] = [
        CostCase(name: "commands/kept", size: 90) { bench in
            let (channel, client) = (CommandChannel(bench.outsider, at: path), try await bench.clients(1)[0])
            for _ in 0..<bench.size { try await channel.publish("old") }
            try await bench.start([client]) {
                try await CommandChannel($0, at: path).run(as: "one") { _ in CommandOutcome() }
            }
            return try await bench.countEach { _ in try await channel.publish("new") }
        },
        CostCase(name: "group/follow") { bench in
            let (group, members) = try await followedGroup(bench)
            var joined = members
            defer { withExtendedLifetime(joined) {} }
            return try await bench.countEach { joined.append(try await group.join(as: "new-\($0)")) }
        },
        CostCase(name: "heartbeat/follow") { bench in
            let members = try await followedGroup(bench).members
            return try await bench.countEach { try await members[$0].beat() }
        },
        CostCase(name: "heartbeat-monitor/idle") { bench in
            let members = try await bench.fill { try await Group(bench.outsider, at: path).join(as: $0) }
            defer { withExtendedLifetime(members) {} }
            try await bench.start(try await bench.clients(1)) {
                for try await _ in HeartbeatMonitor($0, at: path, suspectAfter: .seconds(4)).reports {}
            }
            return try await bench.countIdle(per: bench.size)
        },
        CostCase(name: "directory/follow") { bench in
            var instances = try await bench.fill { try await register(bench.outsider, $0) }
            let directory = Services<String>(try await bench.clients(1)[0], at: path).directory(of: "orders")
            defer { withExtendedLifetime((instances, directory)) {} }
            try await directory.ready()
            return try await bench.countEach { instances.append(try await register(bench.outsider, "new-\($0)")) }
        },
        CostCase(name: "live-setting/follow") { bench in
            let settings = try await bench.clients(bench.size).map { LiveConfiguration($0, at: path, default: "") }
            defer { withExtendedLifetime(settings) {} }
            for setting in settings { try await setting.ready() }
            let publisher = SharedConfiguration<String>(bench.outsider, at: path)
            return try await bench.countEach { try await publisher.publish("\($0)") }.map { $0 / Double(bench.size) }
        },
        load("children-cache") { try await ChildrenCache($0, at: path).ready() },
        load("subtree-cache") { try await SubtreeCache($0, at: path).ready() },
    ]

    private struct Willing: AgreementParticipant {
        func prepare(_ change: ProposedChange<String>) {}
        func commit(_ change: ProposedChange<String>) {}
        func abort(_ change: ProposedChange<String>) {}
    }

    private static let duties: [CostCase] = [
        CostCase(name: "schedule/idle") { bench in
            try await bench.start(try await bench.clients(bench.size)) {
                try await Schedule($0, at: path, Timetable(every: .seconds(1))).run { _ in }
            }
            return try await bench.countIdle(per: 1)
        },
        CostCase(name: "partitioner/start", size: 3) { bench in
            let (clients, shares) = (try await bench.clients(bench.size), (0..<2 * bench.size).map { "share-\($0)" })
            return try await bench.count(per: bench.size) {
                try await bench.start(Array(clients.indices)) {
                    try await Partitioner(clients[$0], at: path, member: "member-\($0)", shares: shares).run {
                        _ = try await $0.grant.lost()
                    }
                }
            }
        },
        CostCase(name: "agreement/steady", size: 3) { bench in
            let (clients, names) = (try await bench.clients(bench.size), (0..<bench.size).map { "party-\($0)" })
            try await bench.start(Array(clients.indices)) {
                try await Agreement<String>(clients[$0], at: path).participate(as: names[$0], Willing())
            }
            let agreement = Agreement<String>(bench.outsider, at: path)
            return try await bench.countEach { _ = try await agreement.propose("change", id: "\($0)", to: names) }
                .map { $0 / Double(bench.size) }
        },
    ]

    @Sendable private static func register(_ client: ZooKeeperClient, _ name: String) async throws -> any Sendable {
        try await Services<String>(client, at: path).register(.init(service: "orders", id: name, address: "10.0.0.7"))
    }

    /// Fills a group, and lets one counted client follow it.
    private static func followedGroup(_ bench: CostBench) async throws -> (group: Group, members: [Group.Membership]) {
        let group = Group(bench.outsider, at: path)
        let members = try await bench.fill { try await group.join(as: $0) }
        try await bench.start(try await bench.clients(1)) { for try await _ in Group($0, at: path).changes {} }
        return (group, members)
    }

    /// Counts the traffic of each client when all make their first call at the same moment.
    private static func start(
        _ name: String, size: Int = 10,
        _ call: @escaping @Sendable (ZooKeeperClient, _ size: Int) async throws -> any Sendable
    ) -> CostCase {
        CostCase(name: name + "/start", size: size) { bench in
            let clients = try await bench.clients(bench.size)
            var kept: [any Sendable] = []
            defer { withExtendedLifetime(kept) {} }
            return try await bench.count(per: bench.size) {
                for task in clients.map({ client in startTask { try await call(client, bench.size) } }) {
                    kept.append(try await task.value)
                }
            }
        }
    }

    /// Counts the traffic of a newcomer that takes its place beside the present holders or members.
    private static func beside(
        _ name: String, _ join: @escaping @Sendable (ZooKeeperClient, _ name: String) async throws -> any Sendable
    ) -> CostCase {
        CostCase(name: name + "/beside") { bench in
            var kept = try await bench.fill { try await join(bench.outsider, $0) }
            defer { withExtendedLifetime(kept) {} }
            let client = try await bench.clients(1)[0]
            return try await bench.countEach { kept.append(try await join(client, "new-\($0)")) }
        }
    }

    /// Counts the traffic for each node while a cache is loaded.
    private static func load(_ name: String, _ load: @escaping @Sendable (ZooKeeperClient) async throws -> Void)
        -> CostCase
    {
        CostCase(name: name + "/load", size: 100) { bench in
            try await bench.outsider.transaction(
                [.create(path, [])] + (0..<bench.size).map { .create("\(path)/\($0)", [1]) })
            let client = try await bench.clients(1)[0]
            return try await bench.count(per: bench.size) { try await load(client) }
        }
    }
}

extension CostBench {
    /// Makes ``size`` values, each with a name of its own.
    fileprivate func fill<Value>(_ make: (String) async throws -> Value) async throws -> [Value] {
        var values: [Value] = []
        for number in 0..<size { values.append(try await make("old-\(number)")) }
        return values
    }

    /// Counts the traffic for each of five events, which are so far apart that they share no request.
    fileprivate func countEach(_ event: (Int) async throws -> Void) async throws -> CostCase.Counts {
        try await count(per: 5) {
            for number in 0..<5 {
                try await event(number)
                try await pause(.milliseconds(100))
            }
        }
    }
}
