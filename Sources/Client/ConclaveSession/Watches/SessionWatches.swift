import ConclaveCore
import ConclaveWire

/// The registry of a session's watchers. It decides which watchers receive an event, and which watches must be restored
/// after reconnecting.
///
/// A watcher is registered only when the reply to its request arrives, so a lost reply leaves no watcher behind. All
/// paths include the chroot prefix.
struct SessionWatches: Sendable {
    private var paths: [NodePath: PathWatches] = [:]
    private var registrations: [WatcherID: (path: NodePath, kind: WatcherKind, isEarly: Bool)] = [:]
    /// The number of recursive watchers. While it is zero, dispatching an event skips the lookup of ancestor paths.
    private var recursiveCount = 0
    /// Watchers that end with the connection; see ``SessionMachine/submitOptionalWatch(_:at:now:)``.
    private var optional: Set<WatcherID> = []
    private var lastID: UInt64 = 0
    /// The unanswered setWatches requests, in the order in which they were sent.
    private var rearming: [SetWatches] = []
    /// The size limit for a setWatches request. It is lowered after a server rejects such a request.
    private var chunkBytes: Int

    init(maximumFrameBytes: Int) { chunkBytes = min(WatchChunks.defaultLimitBytes, maximumFrameBytes) }

    /// The number of registered watchers.
    var count: Int { registrations.count }
    var isRearming: Bool { !rearming.isEmpty }

    mutating func takeID() -> WatcherID {
        lastID &+= 1
        return WatcherID(rawValue: lastID)
    }

    // MARK: Requests

    /// Records that a request which will set a watch has been sent.
    mutating func expect(_ interest: WatchInterest) {
        paths[interest.path, default: PathWatches()].inFlight[interest.kind] += 1
    }

    /// Handles the reply to a request that sets a watch, and registers the watcher if the watch was set.
    ///
    /// - Parameter isWanted: `false` if the caller no longer wants the watch, in which case the watcher is not
    ///   registered.
    mutating func answered(_ interest: WatchInterest, _ error: ZooKeeperError.Code, isWanted: Bool) {
        guard error == .ok || (interest.kind == .existence && error == .noNode) else { return forget(interest) }
        // An existence watch on a node that exists is treated as a data watch.
        let kind = interest.kind == .existence && error == .ok ? .data : interest.kind
        paths[interest.path, default: PathWatches()].armed.insert(PathWatches.Armed(kind))
        forget(interest)
        guard isWanted else { return }
        paths[interest.path, default: PathWatches()][kind].append(interest.watcher)
        registrations[interest.watcher] = (interest.path, kind, interest.isEarly)
        if kind == .recursive { recursiveCount += 1 }
    }

    private mutating func forget(_ interest: WatchInterest) {
        guard var entry = paths[interest.path] else { return }
        entry.inFlight[interest.kind] = max(entry.inFlight[interest.kind] - 1, 0)
        paths[interest.path] = entry.isIdle ? nil : entry
    }

    // MARK: Optional watches

    /// Accepts a recursive watcher unless Apache ZooKeeper 3.8 would silence another watcher of the path for it.
    mutating func admitOptional(_ watcher: WatcherID, at path: NodePath) -> Bool {
        guard paths[path]?.mayAwaitChildrenEvent != true else { return false }
        optional.insert(watcher)
        return true
    }

    /// Whether the server already reports every change of the node itself, because of a persistent watch.
    func hasPersistentWatcher(at path: NodePath) -> Bool {
        paths[path].map { !$0.persistent.isEmpty || !$0.recursive.isEmpty } ?? false
    }

    /// Removes the optional watchers after a connection has been lost, and returns them.
    mutating func removeOptional() -> [WatcherID] {
        let watchers = optional.sorted()
        for watcher in watchers { _ = drop(watcher) }
        return watchers
    }

    // MARK: Events

    /// Returns the watchers that receive an event, in registration order, and unregisters those that are one-shot.
    mutating func fired(_ kind: WatchEvent.Kind, at path: NodePath) -> [WatcherID] {
        var recipients: [WatcherID] = []
        if var entry = paths[path] {
            for once in Self.fired(by: kind) {
                recipients += entry[once]
                for watcher in entry[once] { registrations[watcher] = nil }
                entry[once] = []
                entry.armed.remove(PathWatches.Armed(once))
            }
            recipients += entry.persistent
            paths[path] = entry.isIdle ? nil : entry
        }
        if recursiveCount > 0, kind != .childrenChanged {
            for above in Self.prefixes(of: path) { recipients += paths[above]?.recursive ?? [] }
        }
        return recipients.sorted()
    }

    /// Returns and unregisters the watchers that have asked for announcements at this path. The path's other watchers
    /// wait for the committed change, for which the server keeps their watch.
    mutating func announced(at path: NodePath) -> [WatcherID] {
        guard var entry = paths[path] else { return [] }
        let recipients = (entry.data + entry.existence).filter { registrations[$0]?.isEarly == true }
        for watcher in recipients { registrations[watcher] = nil }
        entry.data.removeAll { registrations[$0] == nil }
        entry.existence.removeAll { registrations[$0] == nil }
        if entry.data.isEmpty, entry.existence.isEmpty { entry.armed.remove(.data) }
        paths[path] = entry.isIdle ? nil : entry
        return recipients.sorted()
    }

    /// Returns the kinds of one-shot watch that an event triggers. Source: ClientProtocol.md, section 14, "watch
    /// bookkeeping".
    private static func fired(by kind: WatchEvent.Kind) -> [WatcherKind] {
        switch kind {
        case .created, .dataChanged: [.data, .existence]
        case .childrenChanged: [.children]
        case .deleted: [.data, .existence, .children]
        }
    }

    /// Returns the path and all its ancestors, starting with the root.
    private static func prefixes(of path: NodePath) -> [NodePath] {
        var prefixes = [NodePath.root]
        let slash = UInt8(ascii: "/")
        for index in path.utf8.indices.dropFirst() where path.utf8[index] == slash {
            prefixes.append(NodePath(utf8: Array(path.utf8[..<index])))
        }
        if path != .root { prefixes.append(path) }
        return prefixes
    }

    // MARK: Removing watchers

    /// Unregisters a watcher.
    /// - Returns: the watch to remove from the server, if no other watcher needs it.
    mutating func drop(_ watcher: WatcherID) -> (path: NodePath, removal: WatchRemoval)? {
        if !optional.isEmpty { optional.remove(watcher) }
        guard let registration = registrations.removeValue(forKey: watcher), var entry = paths[registration.path] else {
            return nil
        }
        entry[registration.kind].removeAll { $0 == watcher }
        if registration.kind == .recursive { recursiveCount -= 1 }
        paths[registration.path] = entry
        return takeUnwanted(at: registration.path)
    }

    /// Returns the server-side watches on `path` that no watcher needs, and marks them as removed.
    mutating func takeUnwanted(at path: NodePath) -> (path: NodePath, removal: WatchRemoval)? {
        guard var entry = paths[path] else { return nil }
        let removal = entry.takeUnwanted()
        paths[path] = entry.isIdle ? nil : entry
        return removal.map { (path, $0) }
    }

    /// Unregisters and returns the watchers whose watches the server has removed.
    mutating func removed(_ removal: WatchRemoval, at path: NodePath) -> [WatcherID] {
        switch removal {
        case .data: remove([.data, .existence], at: path)
        case .children: remove([.children], at: path)
        case .any: remove(WatcherKind.inOrder, at: path)
        }
    }

    private mutating func remove(_ kinds: [WatcherKind], at path: NodePath) -> [WatcherID] {
        guard var entry = paths[path] else { return [] }
        var gone: [WatcherID] = []
        for kind in kinds {
            gone += entry[kind]
            if kind == .recursive { recursiveCount -= entry[kind].count }
            entry[kind] = []
            entry.armed.remove(PathWatches.Armed(kind))
        }
        for watcher in gone { registrations[watcher] = nil }
        paths[path] = entry.isIdle ? nil : entry
        return gone.sorted()
    }

    /// Unregisters and returns all watchers.
    mutating func removeAll() -> [WatcherID] {
        let all = registrations.keys.sorted()
        (paths, registrations, recursiveCount, rearming) = ([:], [:], 0, [])
        return all
    }

    // MARK: Connections

    /// Forgets the server-side watches and in-flight requests, which end with the connection. Watchers stay registered.
    mutating func connectionLost(byServer: Bool) {
        if byServer, isRearming { chunkBytes = max(chunkBytes / 2, WatchChunks.shortestBytes) }
        rearming = []
        for index in paths.values.indices {
            paths.values[index].armed = []
            paths.values[index].inFlight = PathWatches.InFlightCounts()
        }
        paths = paths.filter { !$0.value.isIdle }
    }

    /// Returns the size-limited setWatches requests that restore all watches on a new connection, and marks the watches
    /// as set.
    ///
    /// A path with both a data watcher and an existence watcher appears in both lists. The server fires at most one of
    /// the two watches.
    mutating func rearm(since zxid: Zxid) -> [SetWatches] {
        var chunks = WatchChunks(since: zxid, limitBytes: chunkBytes)
        for path in paths.keys.sorted() {
            guard var entry = paths[path] else { continue }
            for kind in WatcherKind.inOrder where !entry[kind].isEmpty {
                chunks.add(path, kind)
                entry.armed.insert(PathWatches.Armed(kind))
            }
            paths[path] = entry
        }
        rearming = chunks.requests
        return rearming
    }

    /// Removes and returns the oldest unanswered setWatches request, or `nil` if none is outstanding.
    mutating func rearmAnswered() -> SetWatches? { isRearming ? rearming.removeFirst() : nil }

    /// Splits a setWatches request that the server rejected as too large, omitting paths that no longer have watchers.
    ///
    /// - Returns: the smaller requests, and the watchers that were unregistered because their path alone exceeds the
    ///   limit.
    mutating func divide(_ refused: SetWatches, limitBytes: Int) -> (requests: [SetWatches], gone: [WatcherID]) {
        var chunks = WatchChunks(since: refused.relativeZxid, limitBytes: limitBytes)
        var gone: [WatcherID] = []
        for kind in WatcherKind.inOrder {
            for path in refused[kind] where paths[path]?[kind].isEmpty == false {
                if WatchChunks.fits(path, limitBytes: limitBytes) {
                    chunks.add(path, kind)
                } else {
                    gone += remove([kind], at: path)
                }
            }
        }
        chunkBytes = min(chunkBytes, limitBytes)
        rearming += chunks.requests
        return (chunks.requests, gone)
    }
}

extension WatcherKind {
    static let inOrder: [WatcherKind] = [.data, .existence, .children, .persistent, .recursive]
}
