public import ConclaveCore

/// A node as a cache has last read it.
public struct CachedNode: Hashable, Sendable {
    /// The node's full path.
    public let path: String
    /// The node's data, which is empty if the node has none.
    public let bytes: [UInt8]
    /// The node's `Stat` from when its data was last read. The fields about children are not kept up to date.
    public let stat: Stat

    /// Creates a cached node.
    package init(path: String, bytes: [UInt8], stat: Stat) {
        self.path = path
        self.bytes = bytes
        self.stat = stat
    }

    /// The last component of the path.
    public var name: Substring {
        let slash = path.utf8.lastIndex(of: UInt8(ascii: "/"))
        return path[(slash.map(path.utf8.index(after:)) ?? path.startIndex)...]
    }

    /// Decodes the data as a typed value, and throws the decoding error if the data is invalid.
    public func value<Value: ConfigurationValue>(as type: Value.Type = Value.self) throws -> Value {
        try ValueCoding.configuration.decode(bytes, in: path)
    }

    /// Decodes the data as a `Codable` value; see ``ConfigurationValue``.
    @_disfavoredOverload
    public func value<Value: Codable & Sendable>(as type: Value.Type = Value.self) throws -> Value {
        try ValueCoding.codableConfiguration.decode(bytes, in: path)
    }
}

/// How up to date a cache is.
public enum CacheStatus: Equatable, Sendable {
    /// The initial load is not complete yet.
    case filling
    /// All nodes have been read, and watches report every change.
    case current
    /// The connection was lost at this time. The content may be outdated until all nodes have been read again.
    case stale(since: ContinuousClock.Instant)
    /// The cache is not kept up to date any more. The value is the error that ended the cache, or `nil` if the cache
    /// was closed.
    case ended(ZooKeeperError?)
}

/// A change of a cache.
public enum CacheChange: Equatable, Sendable {
    /// A node was added to the cache.
    case added(CachedNode)
    /// A node has new data, or was deleted and recreated, in which case its `czxid` differs.
    case changed(CachedNode)
    /// A node was deleted. The value is its last cached state.
    case removed(CachedNode)
    /// The status of the cache has changed.
    case status(CacheStatus)
}

/// The limits of a cache.
public struct CacheLimits: Hashable, Sendable {
    /// The maximum number of nodes (default: 1,000,000).
    public var nodes: Int
    /// The maximum total size of paths and data, in bytes (default: 1 GiB).
    public var bytes: Int

    /// Creates limits. A cache that exceeds either limit ends with `quotaExceeded`.
    public init(nodes: Int = 1_000_000, bytes: Int = 1 << 30) {
        self.nodes = max(1, nodes)
        self.bytes = max(1, bytes)
    }
}
