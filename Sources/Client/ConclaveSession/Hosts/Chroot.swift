import ConclaveCore

/// The subtree that a client treats as its root.
///
/// The client adds the prefix to every path in a request and removes it from every path in a reply. Paths outside the
/// subtree, such as those in events for `/zookeeper/config`, are left unchanged.
package struct Chroot: Equatable, Sendable {
    /// The path prefix, without a trailing slash. It is empty if the client has no chroot.
    package let prefix: [UInt8]

    /// Creates a chroot at `path`. The path `/` means that the client sees the whole tree.
    package init(_ path: NodePath) { prefix = path == .root ? [] : path.utf8 }

    package static let none = Chroot(.root)

    /// The chroot as users write it, or `/` if the client has no chroot.
    package var path: NodePath { prefix.isEmpty ? .root : NodePath(utf8: prefix) }

    private static let slash = UInt8(ascii: "/")

    /// Converts a user's path into the server's path by adding the prefix.
    package func full(_ path: NodePath) -> NodePath {
        guard !prefix.isEmpty else { return path }
        return path == .root ? NodePath(utf8: prefix) : NodePath(utf8: prefix + path.utf8)
    }

    /// Adds the prefix to the path of a sequential node. Unlike ``full(_:)``, this keeps the slash of the path `/`, so
    /// that appending the sequence number names a child of the chroot.
    package func fullSequential(_ path: NodePath) -> NodePath {
        prefix.isEmpty ? path : NodePath(utf8: prefix + path.utf8)
    }

    /// Returns whether a server-side path is the chroot or lies below it.
    package func contains(_ path: NodePath) -> Bool {
        guard !prefix.isEmpty else { return true }
        guard path.utf8.starts(with: prefix) else { return false }
        return path.utf8.count == prefix.count || path.utf8[prefix.count] == Self.slash
    }

    /// Removes the prefix from a server-side path. A path outside the chroot is returned unchanged.
    package func visible(_ path: NodePath) -> NodePath {
        guard !prefix.isEmpty, contains(path) else { return path }
        return path.utf8.count == prefix.count ? .root : NodePath(utf8: Array(path.utf8[prefix.count...]))
    }

    /// Removes the prefix from a server-side path. A path outside the chroot is returned unchanged.
    package func visible(_ path: String) -> String {
        prefix.isEmpty ? path : visible(NodePath(path)).text
    }
}
