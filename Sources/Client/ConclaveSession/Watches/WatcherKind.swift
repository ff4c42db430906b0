import ConclaveCore

/// Identifies one watcher within a session. Later watchers have higher ids.
package struct WatcherID: Hashable, Comparable, Sendable {
    package let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    package static func < (left: WatcherID, right: WatcherID) -> Bool { left.rawValue < right.rawValue }
}

/// The kind of changes that a watcher is notified of.
package enum WatcherKind: Hashable, Sendable {
    /// Fires once, when the node's data changes or the node is deleted. Set by getData.
    case data
    /// Fires once, when the node is created, changed or deleted. Set by exists, even if the node is missing.
    case existence
    /// Fires once, when a child is created or deleted, or the node itself is deleted. Set by getChildren.
    case children
    /// Fires for every event on one path, until the watch is removed.
    case persistent
    /// Fires whenever a node at or below the path is created, changed or deleted, until the watch is removed.
    case recursive
}

/// Describes the watcher to register when a request succeeds.
package struct WatchInterest: Equatable, Sendable {
    package let kind: WatcherKind
    /// The watched path, including the chroot prefix.
    package let path: NodePath
    package let watcher: WatcherID
    /// Whether the watcher also accepts the announcement of an `EarlyRelease`.
    package let isEarly: Bool

    package init(_ kind: WatcherKind, at path: NodePath, watcher: WatcherID, isEarly: Bool = false) {
        self.isEarly = isEarly
        self.kind = kind
        self.path = path
        self.watcher = watcher
    }
}

/// Selects which watches on a path to remove. The raw value is the type field of a removeWatches request.
package enum WatchRemoval: Int32, Hashable, Sendable {
    case children = 1
    /// The watches set by getData and exists.
    case data = 2
    /// All watches, including persistent watches.
    case any = 3
}
