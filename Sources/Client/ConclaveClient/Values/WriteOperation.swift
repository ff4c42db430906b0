public import ConclaveCore

/// One operation in a transaction; see ``ZooKeeperClient/transaction(_:)``.
///
/// The version -1 throws `badArguments`, because the servers would take it for any version.
public enum WriteOperation: Hashable, Sendable {
    /// Creates a node.
    case create(String, [UInt8]?, mode: CreateMode = .persistent, acl: [ACL] = .clientDefault)
    /// Deletes a node that has no children. A `nil` version matches any version.
    case delete(String, version: Int32? = nil)
    /// Replaces a node's data. A `nil` version matches any version.
    case setData(String, [UInt8]?, version: Int32? = nil)
    /// Fails the transaction unless the node exists and has this version. A `nil` version matches any version.
    case check(String, version: Int32? = nil)

    /// The path of the node that the operation applies to.
    package var path: String {
        switch self {
        case .create(let path, _, _, _), .delete(let path, _), .setData(let path, _, _), .check(let path, _): path
        }
    }

    /// The number that stands for any version in a request. A node on Apache's servers can also have this version,
    /// after 2³² − 1 writes.
    package static let anyVersion: Int32 = -1

    /// Returns the operations that replace a node's data only if the node has exactly this version.
    ///
    /// No request can expect the version -1. But a transaction can write the node and then check that its version has
    /// become 0.
    package static func replacing(_ path: String, by data: [UInt8]?, atVersion version: Int32) -> [WriteOperation] {
        version == anyVersion
            ? [.setData(path, data), .check(path, version: 0)] : [.setData(path, data, version: version)]
    }
}

/// The result of one operation in a transaction.
public enum OperationResult: Hashable, Sendable {
    /// The node was created at `path`, which includes any sequence number. `stat` is `nil` if the server returned no
    /// metadata, as it does for a plain create.
    case created(path: String, stat: Stat?)
    /// The node was deleted.
    case deleted
    /// The data was replaced, and the node now has this metadata.
    case dataSet(Stat)
    /// The version check passed.
    case checked
}

/// One read in a batch; see ``ZooKeeperClient/read(_:)``.
public enum ReadOperation: Hashable, Sendable {
    /// Reads a node's data.
    case data(String)
    /// Reads the names of a node's children.
    case children(String)

    /// The path of the node to read.
    package var path: String {
        switch self {
        case .data(let path), .children(let path): path
        }
    }
}

/// The result of one read in a batch.
public enum ReadResult: Equatable, Sendable {
    /// The data of a node.
    case data(NodeData)
    /// The sorted names of a node's children.
    case children([String])
    /// This read failed. The other reads in the batch are not affected.
    case failed(ZooKeeperError)
}

extension Watch {
    /// Which watches ``ZooKeeperClient/removeWatches(at:kind:)`` removes.
    public enum Kind: Hashable, Sendable {
        /// The watches on a node's data and existence.
        case data
        /// The watches on a node's children.
        case children
        /// All watches, including persistent watches.
        case any
    }
}
