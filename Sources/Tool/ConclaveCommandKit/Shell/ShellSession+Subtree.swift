import ConclaveClient
import ConclaveCore

extension ShellSession {
    /// A node that is still to be listed.
    private struct Pending {
        let path: String
        /// `nil` until its children have been read.
        var children: ReadResult?
    }

    /// How many nodes are read together.
    private static let readAhead = 1_000

    /// Depth first, parents before their children; nodes that go meanwhile are passed over.
    ///
    /// The nodes that come next are read with one request, so that a long list takes a few round trips and not one for each.
    func listSubtree(_ path: String, _ client: ZooKeeperClient) async throws {
        // The next node last.
        var pending = [Pending(path: path)]
        while var next = pending.popLast() {
            if next.children == nil {
                pending.append(next)
                try await readChildren(of: &pending, client)
                next = pending.removeLast()
            }
            switch next.children {
            case .children(let names):
                console.line(next.path)
                pending += Self.paths(of: names, below: next.path).reversed().map { Pending(path: $0) }
            // Somebody deleted it between its parent's listing and now.
            case .failed(let error): guard error.code == .noNode, next.path != path else { throw error }
            case .data, nil: throw ZooKeeperError(.protocolViolation, path: next.path)
            }
        }
    }

    /// Reads the children of the last nodes, up to one whose are known.
    private func readChildren(of pending: inout [Pending], _ client: ZooKeeperClient) async throws {
        let first = pending.suffix(Self.readAhead).lastIndex { $0.children != nil }.map { $0 + 1 }
        let places = (first ?? max(0, pending.count - Self.readAhead))..<pending.count
        let results = try await client.read(places.map { .children(pending[$0].path) })
        for (place, result) in zip(places, results) { pending[place].children = result }
    }
}
