import ConclaveClient
import ConclaveCore

extension ShellSession {
    /// A node that is still to be listed.
    private struct Pending {
        let path: String
        /// `nil` until its children have been read.
        var children: ReadResult?
    }

    /// The maximum number of nodes whose children are read in one request.
    private static let readAhead = 1_000

    /// Prints a subtree depth first, with parents before their children. Nodes that are deleted meanwhile are skipped.
    ///
    /// Upcoming nodes are read in batches, so that a long list needs a few round trips instead of one for each node.
    func listSubtree(_ path: String, _ client: ZooKeeperClient) async throws {
        // This is a stack, with the next node to print at the end.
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
            // Skip a node that another client has deleted since its parent was listed.
            case .failed(let error): guard error.code == .noNode, next.path != path else { throw error }
            case .data, nil: throw ZooKeeperError(.protocolViolation, path: next.path)
            }
        }
    }

    /// Reads the children of the nodes at the top of the stack, stopping at the first node that has already been read.
    private func readChildren(of pending: inout [Pending], _ client: ZooKeeperClient) async throws {
        let first = pending.suffix(Self.readAhead).lastIndex { $0.children != nil }.map { $0 + 1 }
        let places = (first ?? max(0, pending.count - Self.readAhead))..<pending.count
        let results = try await client.read(places.map { .children(pending[$0].path) })
        for (place, result) in zip(places, results) { pending[place].children = result }
    }
}
