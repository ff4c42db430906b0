/// A change that a watch has seen.
public struct WatchEvent: Hashable, Sendable {
    /// What happened.
    public enum Kind: Int32, Hashable, Sendable {
        /// The node came into being.
        case created = 1
        /// The node was deleted.
        case deleted = 2
        /// The node's data was set.
        case dataChanged = 3
        /// A child came or went.
        case childrenChanged = 4
    }

    /// The node that it happened to.
    public let path: String
    /// Zero if the server does not say. An optional behind the kind would make every event longer.
    private let stored: Zxid
    /// What happened.
    public let kind: Kind
    /// The transaction that made the change: the node's `mzxid`, or its parent's `pzxid`, directly afterwards.
    ///
    /// `nil` if the server does not say: for a change that came while the client had no connection, and from Apache ZooKeeper
    /// before release 3.9. It does not count when events are compared.
    public var zxid: Zxid? { stored == .zero ? nil : stored }

    /// Joins kind and path.
    public init(_ kind: Kind, path: String) { self.init(kind, path: path, zxid: nil) }

    /// Joins kind, path and transaction.
    public init(_ kind: Kind, path: String, zxid: Zxid?) {
        self.kind = kind
        self.path = path
        stored = zxid ?? .zero
    }

    /// Whether the same happened to the same node, in whatever transaction.
    public static func == (left: WatchEvent, right: WatchEvent) -> Bool {
        left.kind == right.kind && left.path == right.path
    }

    /// Adds kind and path.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(kind)
        hasher.combine(path)
    }
}
