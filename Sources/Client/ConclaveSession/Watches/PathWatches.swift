import ConclaveCore

/// The client's watchers of one path, and the watches that the server has set for them on the current connection.
struct PathWatches: Equatable, Sendable {
    /// The kinds of watch that a server can have set for one connection and path.
    struct Armed: OptionSet, Sendable {
        let rawValue: UInt8
        static let data = Armed(rawValue: 1)
        static let children = Armed(rawValue: 2)
        static let persistent = Armed(rawValue: 4)

        init(rawValue: UInt8) { self.rawValue = rawValue }

        init(_ kind: WatcherKind) {
            switch kind {
            case .data, .existence: self = .data
            case .children: self = .children
            case .persistent, .recursive: self = .persistent
            }
        }
    }

    var data: [WatcherID] = []
    var existence: [WatcherID] = []
    var children: [WatcherID] = []
    var persistent: [WatcherID] = []
    var recursive: [WatcherID] = []

    /// Counts the in-flight requests that will set a watch, by kind. The client must not remove a kind of watch from
    /// the server while such a request is in flight.
    var inFlight = InFlightCounts()
    var armed: Armed = []

    struct InFlightCounts: Equatable, Sendable {
        var data = 0
        var children = 0
        var persistent = 0

        subscript(_ kind: WatcherKind) -> Int {
            get {
                switch kind {
                case .data, .existence: data
                case .children: children
                case .persistent, .recursive: persistent
                }
            }
            set {
                switch kind {
                case .data, .existence: data = newValue
                case .children: children = newValue
                case .persistent, .recursive: persistent = newValue
                }
            }
        }
    }

    subscript(_ kind: WatcherKind) -> [WatcherID] {
        get {
            switch kind {
            case .data: data
            case .existence: existence
            case .children: children
            case .persistent: persistent
            case .recursive: recursive
            }
        }
        set {
            switch kind {
            case .data: data = newValue
            case .existence: existence = newValue
            case .children: children = newValue
            case .persistent: persistent = newValue
            case .recursive: recursive = newValue
            }
        }
    }

    /// The kinds of watch that a registered watcher or an in-flight request needs.
    private var wanted: Armed {
        var wanted: Armed = []
        if !data.isEmpty || !existence.isEmpty || inFlight.data > 0 { wanted.insert(.data) }
        if !children.isEmpty || inFlight.children > 0 { wanted.insert(.children) }
        if !persistent.isEmpty || !recursive.isEmpty || inFlight.persistent > 0 { wanted.insert(.persistent) }
        return wanted
    }

    /// Whether a watcher may be waiting for `childrenChanged`, which a recursive watch never reports.
    var mayAwaitChildrenEvent: Bool {
        !children.isEmpty || !persistent.isEmpty || inFlight.children > 0 || inFlight.persistent > 0
    }

    /// Whether this entry can be deleted, because no watch on the path is needed or set.
    var isIdle: Bool { wanted.isEmpty && armed.isEmpty }

    /// Returns the server-side watches that no watcher needs, and marks them as removed.
    ///
    /// On a path with a persistent watch, watches are only removed all at once. Apache ZooKeeper 3.8 keeps one watch
    /// mode per path, so removing one watch would also remove the others (ZOOKEEPER-4466, ZOOKEEPER-4471).
    mutating func takeUnwanted() -> WatchRemoval? {
        let unwanted = armed.subtracting(wanted)
        guard !unwanted.isEmpty else { return nil }
        if wanted.isEmpty {
            armed = []
            return unwanted == .data ? .data : unwanted == .children ? .children : .any
        }
        guard !armed.contains(.persistent), !wanted.contains(.persistent) else { return nil }
        armed.subtract(unwanted)
        return unwanted == .data ? .data : .children
    }
}
