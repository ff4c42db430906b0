import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts
import Recipes

/// How many items of a queue are in each state. It reads no item.
struct QueueSummary: Sendable {
    /// An item that a consumer has claimed.
    struct Job: Sendable {
        let name: String
        let consumer: String
        let sinceMilliseconds: Int64
    }

    let path: String
    /// The numbers of items, under the names of their states. Those of a delay queue are `delayed` until they are due.
    let counts: [(state: String, count: Int)]
    let deadLetters: Int
    /// The running items, the oldest claim first.
    private(set) var jobs: [Job] = []

    /// - Parameters:
    ///   - children: the names below the queue's node.
    ///   - jobLimit: the most running items to read.
    init(_ path: String, children: [String], jobLimit: Int, _ client: ZooKeeperClient) async throws {
        let (nodes, now) = (QueueNodes(items: path), SystemClock.wallTime().milliseconds)
        let ranks = children.compactMap { ItemRank(ArraySlice($0.utf8)) }
        // A node that this client may not read counts as empty.
        let numbers = try await client.read([nodes.claims, nodes.paused, nodes.dead].map { .data($0) }).map {
            if case .data(let node) = $0 { Int(node.stat.numChildren) } else { 0 }
        }
        let delayed = ranks.count { $0.due ?? .min > now }
        self.path = path
        counts = [
            ("waiting", max(0, ranks.count - numbers[0] - delayed)), ("delayed", delayed),
            ("running", min(numbers[0], ranks.count)), ("paused", numbers[1]),
        ]
        deadLetters = numbers[2]
        guard jobLimit > 0, numbers[0] > 0,
            case .children(let names) = try await client.read([.children(nodes.claims)])[0]
        else { return }
        for start in stride(from: 0, to: min(names.count, jobLimit), by: 100) {
            let batch = names.prefix(jobLimit)[start...].prefix(100)
            let claims = try await client.read(batch.map { .data(NodePath.text(of: $0, below: nodes.claims)) })
            for case (let name, .data(let claim)) in zip(batch, claims) {
                let consumer = String(decoding: QueueMarks.consumer(inClaim: claim.bytes), as: UTF8.self)
                jobs.append(Job(name: name, consumer: consumer, sinceMilliseconds: claim.stat.ctime))
            }
        }
        jobs.sort { $0.sinceMilliseconds < $1.sinceMilliseconds }
    }

    /// For example, "a queue with 3 items (2 waiting, 1 running) and 1 dead letter".
    var text: String {
        let parts = counts.filter { $0.count > 0 }.map { "\($0.count) \($0.state)" }
        return "a queue with \(PathKind.count(counts.reduce(0) { $0 + $1.count }, "item"))"
            + (parts.isEmpty ? "" : " (\(parts.joined(separator: ", ")))")
            + (deadLetters == 0 ? "" : " and \(PathKind.count(deadLetters, "dead letter"))")
    }

    var json: JSON {
        .object(
            [("path", .string(path))] + (counts + [("dead", deadLetters)]).map { ($0.0, .integer(Int64($0.1))) })
    }
}
