/// The name or the path of a node, as a key: equal only if the bytes are.
///
/// Swift calls texts equal whose letters look alike (`é` as one character, or as a letter and an accent). For servers they
/// are two nodes, so nothing that stands for nodes is told apart by `String`; a test of the house refuses it.
package struct NodeName: Sendable {
    package let text: String

    package init(_ text: String) { self.text = text }

    /// The name of the node at a path.
    package init(ofNodeAt path: String) { text = String(decoding: NodePath(path).name, as: UTF8.self) }

    /// Whether a text can be the name of a node: not empty, and without slashes.
    package var isPossible: Bool { !text.isEmpty && !text.utf8.contains(UInt8(ascii: "/")) }
}

extension NodeName: Hashable, Comparable {
    package static func == (left: NodeName, right: NodeName) -> Bool { left.text.isSameNode(as: right.text) }

    package static func < (left: NodeName, right: NodeName) -> Bool {
        left.text.utf8.lexicographicallyPrecedes(right.text.utf8)
    }

    package func hash(into hasher: inout Hasher) {
        var text = text
        // SAFETY: The pointer does not leave the closure.
        text.withUTF8 { unsafe hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
    }
}

extension NodeName: ExpressibleByStringInterpolation {
    package init(stringLiteral value: String) { self.init(value) }
}

extension Set<NodeName> {
    package init(names: some Sequence<String>) { self.init(names.lazy.map { NodeName($0) }) }

    package func contains(_ name: String) -> Bool { contains(NodeName(name)) }
}

extension [String] {
    /// In the order of their bytes, which no two nodes share.
    package func inByteOrder() -> [String] { sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) } }
}

extension String {
    /// Whether the bytes are the same: what servers call the same node.
    package func isSameNode(as other: String) -> Bool {
        guard utf8.count == other.utf8.count else { return false }
        var (left, right) = (self, other)
        // SAFETY: The pointers do not leave the closures. The views of the strings are slower.
        return left.withUTF8 { left in right.withUTF8 { unsafe left.elementsEqual($0) } }
    }

    /// The beginning that has at most so many bytes, cut between two characters of Unicode.
    package func prefix(bytes count: Int) -> Substring {
        guard utf8.count > count else { return self[...] }
        var end = utf8.index(startIndex, offsetBy: count)
        while end.samePosition(in: unicodeScalars) == nil { utf8.formIndex(before: &end) }
        return self[..<end]
    }
}
