/// A node's name or path that is compared and hashed by its bytes.
///
/// Swift's `String` treats canonically equivalent text as equal, such as `é` as one scalar and as a letter plus an
/// accent. Servers treat those as different nodes, so collections of nodes must not be keyed by `String`. A test in
/// `Tests/Rules` enforces this.
package struct NodeName: Sendable {
    package let text: String

    package init(_ text: String) { self.text = text }

    /// Creates the name from the last component of a path.
    package init(ofNodeAt path: String) { text = String(decoding: NodePath(path).name, as: UTF8.self) }

    /// Whether the text can be a single path component, meaning that it is not empty and has no slash.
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
    /// Returns the names sorted by their UTF-8 bytes. Unlike `String`'s ordering, this never treats two different nodes
    /// as equal.
    package func inByteOrder() -> [String] { sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) } }
}

extension String {
    /// Returns whether both strings have the same UTF-8 bytes, which is how servers compare node names.
    package func isSameNode(as other: String) -> Bool {
        guard utf8.count == other.utf8.count else { return false }
        var (left, right) = (self, other)
        // SAFETY: The pointers do not leave the closures. They are used because comparing the `utf8` views is slower.
        return left.withUTF8 { left in right.withUTF8 { unsafe left.elementsEqual($0) } }
    }

    /// Returns the longest prefix that has at most `count` UTF-8 bytes and does not split a Unicode scalar.
    package func prefix(bytes count: Int) -> Substring {
        guard utf8.count > count else { return self[...] }
        var end = utf8.index(startIndex, offsetBy: count)
        while end.samePosition(in: unicodeScalars) == nil { utf8.formIndex(before: &end) }
        return self[..<end]
    }
}
