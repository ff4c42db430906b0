import ConclaveClient
import ConclaveCore

/// The nodes of a subtree, for the recursive commands of the tool and of its shell. It keeps all paths in memory.
struct SubtreeWalk {
    private struct Node {
        let path: String
        /// The places of the children in `nodes`, or the reason why the node could not be listed.
        var children = Result<Range<Int>, ZooKeeperError>.success(0..<0)
    }

    /// The number of nodes for which requests are sent together.
    private static let batch = 1_000

    /// The nodes level by level, beginning with the root.
    private var nodes: [Node]

    /// Lists a subtree, with one round trip for each level and for each thousand nodes.
    init(of root: String, _ client: ZooKeeperClient) async throws(ZooKeeperError) {
        var (nodes, next) = ([Node(path: root)], 0)
        while next < nodes.count {
            let places = next..<min(next + Self.batch, nodes.count)
            for (place, result) in zip(places, try await client.read(places.map { .children(nodes[$0].path) })) {
                let parent = nodes[place].path
                switch result {
                case .children(let names):
                    nodes[place].children = .success(nodes.count..<nodes.count + names.count)
                    nodes += names.map { Node(path: NodePath.text(of: $0, below: parent)) }
                case .failed(let error): nodes[place].children = .failure(error)
                case .data: throw ZooKeeperError(.protocolViolation, path: parent)
                }
            }
            next = places.upperBound
        }
        self.nodes = nodes
    }

    /// Visits the nodes depth first, with parents before their children, and with the error of a node that could not be
    /// listed. Nodes that were deleted during the walk are skipped.
    func forEach(_ visit: (String, ZooKeeperError?) throws -> Void) rethrows {
        var stack = [0]
        while let place = stack.popLast() {
            switch nodes[place].children {
            case .success(let children):
                try visit(nodes[place].path, nil)
                stack += children.reversed()
            case .failure(let error): if error.code != .noNode || place == 0 { try visit(nodes[place].path, error) }
            }
        }
    }

    /// Sends a request for each path, many at a time, and passes on the results in the order of the paths. Nodes
    /// that have been deleted are skipped. If `take` throws, the rest of that batch has been sent too.
    static func ask<Answer: Sendable>(
        _ paths: [String], _ request: @escaping @Sendable (String) async throws(ZooKeeperError) -> Answer,
        take: (String, Result<Answer, ZooKeeperError>) throws -> Void
    ) async rethrows {
        for start in stride(from: 0, to: paths.count, by: batch) {
            let part = Array(paths[start...].prefix(batch))
            for (path, result) in zip(part, await concurrently(part, request)) {
                if case .failure(let error) = result, error.code == .noNode { continue }
                try take(path, result)
            }
        }
    }
}

/// The result of one of several concurrent requests. It is a struct because Swift 6.3 has miscompiled such a tuple.
private struct PlacedResult<Answer: Sendable>: Sendable {
    let place: Int
    let result: Result<Answer, ZooKeeperError>
}

/// Runs a request for all inputs at the same time, and returns the results in the order of the inputs.
func concurrently<Input: Sendable, Answer: Sendable>(
    _ inputs: [Input], _ request: @escaping @Sendable (Input) async throws(ZooKeeperError) -> Answer
) async -> [Result<Answer, ZooKeeperError>] {
    await withTaskGroup(of: PlacedResult<Answer>.self) { group in
        for (place, input) in inputs.enumerated() {
            group.addTask {
                do throws(ZooKeeperError) {
                    return PlacedResult(place: place, result: .success(try await request(input)))
                } catch {
                    return PlacedResult(place: place, result: .failure(error))
                }
            }
        }
        var results: [PlacedResult<Answer>] = []
        for await result in group { results.append(result) }
        return results.sorted { $0.place < $1.place }.map(\.result)
    }
}
