public import ConclaveCore

extension ZooKeeperClient {
    /// The result of creating a node.
    public struct CreatedNode: Hashable, Sendable {
        /// The node's path, including the sequence number if the node is sequential.
        public let path: String
        /// The node's metadata. Its `czxid` identifies the transaction that created the node.
        public let stat: Stat

        /// Creates a result from a node's path and metadata.
        package init(path: String, stat: Stat) {
            self.path = path
            self.stat = stat
        }

        /// The last component of the path.
        public var name: Substring { path[(path.lastIndex(of: "/").map(path.index(after:)) ?? path.startIndex)...] }
    }
}

/// A node's data and metadata, read atomically.
public struct NodeData: Hashable, Sendable {
    /// The node's data, or `nil` if the node stores null, which differs from empty data.
    public let data: [UInt8]?
    /// The node's metadata.
    public let stat: Stat

    /// Creates a result from a node's data and metadata.
    package init(data: [UInt8]?, stat: Stat) {
        self.data = data
        self.stat = stat
    }

    /// The node's data, or an empty array if the node stores null.
    public var bytes: [UInt8] { data ?? [] }
}

/// A node's children and metadata, read atomically.
public struct Children: Hashable, Sendable {
    /// The children's names, without the parent's path, sorted by their UTF-8 bytes.
    public let names: [String]
    /// The parent node's metadata.
    public let stat: Stat

    /// Creates a result from child names and the parent's metadata.
    package init(names: [String], stat: Stat) {
        self.names = names
        self.stat = stat
    }
}
