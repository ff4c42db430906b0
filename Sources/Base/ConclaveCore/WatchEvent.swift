/// A change that a watch has seen.
public struct WatchEvent: Hashable, Sendable {
    /// The kinds of change that a watch can report.
    public enum Kind: Int32, Hashable, Sendable {
        /// The node was created.
        case created = 1
        /// The node was deleted.
        case deleted = 2
        /// The node's data was set.
        case dataChanged = 3
        /// A child of the node was created or deleted.
        case childrenChanged = 4
    }

    /// The path of the node that changed.
    public let path: String
    /// The zxid, or zero if the server did not report one. Storing an optional would increase the size of every event.
    private let stored: Zxid
    /// The kind of change.
    public let kind: Kind
    /// The transaction that made the change. Directly after the change, it equals the node's `mzxid` or the parent's
    /// `pzxid`.
    ///
    /// It is `nil` for changes made while the client was disconnected, and for all events from Apache ZooKeeper before
    /// 3.9. Comparing events ignores the zxid.
    public var zxid: Zxid? { stored == .zero ? nil : stored }

    /// Creates an event with the zxid of the transaction that caused it.
    package init(_ kind: Kind, path: String, zxid: Zxid? = nil) {
        self.kind = kind
        self.path = path
        stored = zxid ?? .zero
    }

    /// Compares the kind and the path, ignoring the zxid.
    public static func == (left: WatchEvent, right: WatchEvent) -> Bool {
        left.kind == right.kind && left.path == right.path
    }

    /// Hashes the kind and the path, ignoring the zxid.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(kind)
        hasher.combine(path)
    }
}
