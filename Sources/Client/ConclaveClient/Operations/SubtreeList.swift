/// The nodes of a subtree in breadth-first order, so parents precede their children and siblings are adjacent.
///
/// Each entry stores a name and the index of its parent instead of a full path, so that a million children need little
/// more memory than their names.
struct SubtreeList {
    private var nodes: [(name: String, parent: Int32)]

    /// The maximum number of nodes in the list.
    static let limit = Int(Int32.max)

    init(_ root: String) { nodes = [(root, -1)] }

    var count: Int { nodes.count }

    /// Returns the index of a node's parent, or -1 for the root. Parent indices never decrease along the list.
    func parent(of index: Int) -> Int { Int(nodes[index].parent) }

    /// Appends the children of the node at index `parent`, which must increase from call to call.
    mutating func append(_ names: some Collection<String>, below parent: Int) {
        for name in names { nodes.append((name, Int32(parent))) }
    }

    /// Returns the paths from index `first` onwards that fit in one request: at least one, and at most `limit`.
    func paths(from first: Int, limit: Int) -> [String] {
        paths(of: first..<min(first + limit, nodes.count))
    }

    /// Returns the paths before index `end` that fit in one request, in reverse order: at least one, and at most
    /// `limit`.
    func paths(before end: Int, limit: Int) -> [String] {
        paths(of: (max(0, end - limit)..<end).reversed())
    }

    /// The maximum total size of the paths in one request. It is far below the usual server limit.
    private static let requestBytes = 65_536

    private func paths(of indices: some Collection<Int>) -> [String] {
        var paths: [String] = []
        paths.reserveCapacity(indices.count)
        var bytes = 0
        // Cache the parent's path, because adjacent nodes usually share a parent.
        var folder = (index: -1, path: "")
        for index in indices {
            let node = nodes[index]
            if node.parent != folder.index || paths.isEmpty { folder = (Int(node.parent), self.folder(node.parent)) }
            let path = folder.path + node.name
            bytes += path.utf8.count
            if !paths.isEmpty, bytes > Self.requestBytes { break }
            paths.append(path)
        }
        return paths
    }

    /// Returns the path of the node at this index with a trailing slash, or an empty string for index -1.
    private func folder(_ index: Int32) -> String {
        var names: [String] = []
        var index = index
        while index >= 0 {
            names.append(nodes[Int(index)].name)
            index = nodes[Int(index)].parent
        }
        // The path "/" already ends with a slash.
        return names.reversed().reduce(into: "") { $0 += $1 == "/" ? $1 : $1 + "/" }
    }
}
