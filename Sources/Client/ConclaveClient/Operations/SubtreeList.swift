/// The nodes of a subtree, level by level: parents before their children, the children of one node together.
///
/// Each is its name and the place of its parent, so that a million children take little more than their names.
struct SubtreeList {
    private var nodes: [(name: String, parent: Int32)]

    /// The most nodes that it can hold.
    static let limit = Int(Int32.max)

    init(_ root: String) { nodes = [(root, -1)] }

    var count: Int { nodes.count }

    /// The place of a node's parent; -1 for the root's. It grows with the place of the node, or stays.
    func parent(of place: Int) -> Int { Int(nodes[place].parent) }

    /// The places of parents must grow from call to call.
    mutating func append(_ names: some Collection<String>, below parent: Int) {
        for name in names { nodes.append((name, Int32(parent))) }
    }

    /// The paths from a place on, as many as make a request of bearable length: at least one, at most `limit`.
    func paths(from first: Int, limit: Int) -> [String] {
        paths(of: first..<min(first + limit, nodes.count))
    }

    /// The same towards the front: those before a place, the last one first.
    func paths(before end: Int, limit: Int) -> [String] {
        paths(of: (max(0, end - limit)..<end).reversed())
    }

    /// What the paths of one request may take; far below the limit of every server.
    private static let requestBytes = 65_536

    private func paths(of places: some Collection<Int>) -> [String] {
        var paths: [String] = []
        paths.reserveCapacity(places.count)
        var bytes = 0
        // Neighbours mostly have the same parent.
        var folder = (place: -1, path: "")
        for place in places {
            let node = nodes[place]
            if node.parent != folder.place || paths.isEmpty { folder = (Int(node.parent), self.folder(node.parent)) }
            let path = folder.path + node.name
            bytes += path.utf8.count
            if !paths.isEmpty, bytes > Self.requestBytes { break }
            paths.append(path)
        }
        return paths
    }

    /// The path of a node with a slash behind it; empty for what stands above the root.
    private func folder(_ place: Int32) -> String {
        var names: [String] = []
        var place = place
        while place >= 0 {
            names.append(nodes[Int(place)].name)
            place = nodes[Int(place)].parent
        }
        // The root of everything ends with its slash already.
        return names.reversed().reduce(into: "") { $0 += $1 == "/" ? $1 : $1 + "/" }
    }
}
