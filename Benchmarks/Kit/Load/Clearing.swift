import ConclaveCore
import ConclaveSystem
import ConclaveWire

/// Removes the nodes that a load has left on a server that keeps running afterwards.
package struct Clearing {
    private static let inFlight = 512
    private let lane: LoadConnection

    package init(_ address: SocketAddress) throws { lane = try LoadConnection(index: 0, to: address) }

    /// Removes all nodes that the raw loads create.
    package func clearLoads() throws { try remove(LoadTree.root) }

    /// Removes the children of the root whose names begin with `prefix`, with everything below them.
    package func clear(prefix: String) throws {
        for name in try children("/") where name.hasPrefix(prefix) { try remove("/" + name) }
    }

    /// Removes a subtree, with many deletes in flight. A node that is already gone is not an error.
    package func remove(_ path: String) throws {
        let names = try children(path)
        var left = names[...]
        while !left.isEmpty {
            let some = left.prefix(Self.inFlight)
            left = left.dropFirst(Self.inFlight)
            let frames = some.map { name in
                Frames.make(.delete(path: NodePath("\(path)/\(name)"), version: -1))
            }
            // The server refuses to delete a node that has children, so empty such nodes first.
            for (name, error) in zip(some, try lane.call(frames)) where error == -111 { try remove("\(path)/\(name)") }
        }
        try lane.call(.delete(path: NodePath(path), version: -1))
    }

    private func children(_ path: String) throws -> [String] {
        let (error, body) = try lane.call(.getChildren(path: NodePath(path), watch: false))
        if error == -101 { return [] }
        guard error == 0 else { throw LoadError("children of \(path): error \(error)") }
        var reader = ByteReader(body)
        return try reader.readNames()
    }
}
