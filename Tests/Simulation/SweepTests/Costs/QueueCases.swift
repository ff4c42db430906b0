import ConclaveClient
import RecipeLayouts
import Recipes
import Synchronization
import Testing

/// The three kinds of queue, and the situations of their workers. The producer's traffic is not counted.
enum CostedQueue: String, CaseIterable {
    case fifo = "fifo-queue"
    case priority = "priority-queue"
    case delay = "delay-queue"

    private final class Tally: Sendable {
        let done = Atomic(0)
    }

    private typealias Body = @Sendable (QueueDelivery<String>) async throws -> Void

    private func put(_ count: Int, after delay: Duration = .zero, _ bench: CostBench) async throws {
        let (client, path, items) = (bench.outsider, CostBench.path, Array(repeating: "job", count: count))
        switch self {
        case .fifo: try await DistributedQueue<String>(client, at: path).put(contentsOf: items)
        case .priority: try await PriorityQueue<String>(client, at: path).put(contentsOf: items, priority: 1)
        case .delay: try await DelayQueue<String>(client, at: path).put(contentsOf: items, after: delay)
        }
    }

    /// Stores paused items in the documented layout, a hundred for each second, because failing so many jobs is slow.
    private func storePaused(_ count: Int, _ bench: CostBench) async throws {
        let (client, nodes) = (bench.outsider, QueueNodes(items: CostBench.path))
        let now = client.runtime.wallTime.milliseconds
        try await client.ensurePath(nodes.paused)
        for batch in 0..<count / 100 {
            let second = now / 1_000 + 3_600 + Int64(batch)
            let folder = "\(nodes.due)/\(second / 1_000)/\(second % 1_000)"
            try await client.ensurePath(folder)
            var creates: [WriteOperation] = []
            for number in 0..<100 {
                let name = "qn-\(1_000_000_000 + 100 * batch + number)"
                let record = ItemRecord(name: name, deliveries: 1, since: now, due: second * 1_000, failure: nil)
                creates.append(.create("\(nodes.paused)/\(name)\(ItemRecord.pausedSuffix)", record.data))
                creates.append(.create("\(folder)/0-\(name)", []))
            }
            try await client.transaction(creates)
        }
        let stored = try await DistributedQueue<String>(client, at: CostBench.path).count()
        #expect(stored == count)
    }

    /// Counts the traffic of one worker for a healthy job, while `count` other jobs are paused for an hour.
    private func healthyJob(beside count: Int, _ bench: CostBench) async throws -> CostCase.Counts {
        try await storePaused(count, bench)
        let tally = try await work(bench.clients(1), bench)
        return try await bench.count(per: 50) {
            for number in 1...50 {
                try await put(1, bench)
                try await wait(for: number, tally, bench)
            }
        }
    }

    private func consume(
        _ client: ZooKeeperClient, at path: String = CostBench.path, tasks: Int, _ body: @escaping Body
    ) async throws {
        switch self {
        case .fifo: try await DistributedQueue<String>(client, at: path).consume(concurrency: tasks, body)
        case .priority: try await PriorityQueue<String>(client, at: path).consume(concurrency: tasks, body)
        case .delay: try await DelayQueue<String>(client, at: path).consume(concurrency: tasks, body)
        }
    }

    /// Starts workers whose jobs take this long.
    @discardableResult
    private func work(_ clients: [ZooKeeperClient], tasks: Int = 4, for time: Duration = .zero, _ bench: CostBench)
        async throws -> Tally
    {
        let tally = Tally()
        try await bench.start(clients) { client in
            try await consume(client, tasks: tasks) { _ in
                try await bench.pause(time)
                tally.done.add(1, ordering: .relaxed)
            }
        }
        return tally
    }

    private func wait(for count: Int, _ tally: Tally, _ bench: CostBench) async throws {
        while tally.done.load(ordering: .relaxed) < count { try await bench.pause(.milliseconds(50)) }
    }

    /// A healthy job beside paused jobs. ``CostTableTests`` also compares it with a job beside none.
    var paused: CostCase {
        CostCase(name: rawValue + "/paused", size: 3_000) { try await healthyJob(beside: $0.size, $0) }
    }

    var cases: [CostCase] {
        let delayed = [
            CostCase(name: rawValue + "/later", size: 300) { bench in
                try await put(bench.size, after: .seconds(86_400), bench)
                try await work(bench.clients(10), bench)
                return try await bench.countIdle(per: 10)
            },
            CostCase(name: rawValue + "/later-put") { bench in
                try await put(1_000, after: .seconds(86_400), bench)
                try await work(bench.clients(bench.size), bench)
                return try await bench.count(per: 200) { try await put(200, after: .seconds(86_400), bench) }
            },
        ]
        return [
            CostCase(name: rawValue + "/idle") { bench in
                try await work(bench.clients(bench.size), bench)
                return try await bench.countIdle(per: bench.size)
            },
            CostCase(name: rawValue + "/steady") { bench in
                let tally = try await work(bench.clients(bench.size), for: .milliseconds(5), bench)
                return try await bench.count(per: 500) {
                    for _ in 0..<500 {
                        try await put(1, bench)
                        try await bench.pause(.milliseconds(10))
                    }
                    try await wait(for: 500, tally, bench)
                }
            },
            CostCase(name: rawValue + "/burst", size: self == .fifo ? 10 : 3) { bench in
                let tally = try await work(bench.clients(bench.size), tasks: 20, for: .milliseconds(200), bench)
                return try await bench.count(per: 40 * bench.size) {
                    try await put(40 * bench.size, bench)
                    try await wait(for: 40 * bench.size, tally, bench)
                }
            },
            CostCase(name: rawValue + "/backlog", size: 300) { bench in
                try await put(bench.size, bench)
                let clients = try await bench.clients(4)
                return try await bench.count(per: bench.size) {
                    try await wait(for: bench.size, work(clients, for: .milliseconds(20), bench), bench)
                }
            },
            CostCase(name: rawValue + "/running", size: 100) { bench in
                try await put(bench.size, bench)
                try await work([bench.outsider], tasks: bench.size, for: .seconds(200), bench)
                try await work(bench.clients(10), bench)
                return try await bench.countIdle(per: 10)
            },
            paused,
            CostCase(name: rawValue + "/retry", size: 3) { bench in
                let (tally, clients) = (Tally(), try await bench.clients(bench.size))
                try await bench.start(clients) { client in
                    try await consume(client, tasks: 4) { delivery in
                        guard delivery.count > 1 else { return try await delivery.fail(pausing: .init(), because: "") }
                        tally.done.add(1, ordering: .relaxed)
                    }
                }
                return try await bench.count(per: 200) {
                    for _ in 0..<200 {
                        try await put(1, bench)
                        try await bench.pause(.milliseconds(50))
                    }
                    try await wait(for: 200, tally, bench)
                }
            },
            CostCase(name: rawValue + "/paths") { bench in
                // Only a client that is not first in a queue's line has to poll.
                let paths = (0..<bench.size).map { "\(CostBench.path)/\($0)" }
                for client in [bench.outsider] + (try await bench.clients(1)) {
                    try await bench.start(paths) { try await consume(client, at: $0, tasks: 1) { _ in } }
                }
                return try await bench.countIdle(per: 1)
            },
            CostCase(name: rawValue + "/outage") { bench in
                try await work(bench.clients(bench.size), bench)
                return try await bench.countOutage(per: bench.size)
            },
        ] + (self == .delay ? delayed : [])
    }
}
