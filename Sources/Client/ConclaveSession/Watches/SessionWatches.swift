import ConclaveCore
import ConclaveWire

/// Every watcher of a session: who is told about an event, and what a new connection must arm again.
///
/// A watcher enters when the answer to its request arrives, never before: a lost answer leaves nothing behind. Paths
/// are the server's, with the chroot.
struct SessionWatches: Sendable {
    private var paths: [NodePath: PathWatches] = [:]
    private var homes: [WatcherID: (path: NodePath, kind: WatcherKind)] = [:]
    /// How many recursive watchers there are; without any, events need no look at the paths above them.
    private var recursiveCount = 0
    /// Watchers that end with the connection; see ``SessionMachine/submitOptionalWatch(_:at:now:)``.
    private var optional: Set<WatcherID> = []
    private var lastID: UInt64 = 0
    /// Requests that arm watches again and are not answered yet, as they were sent.
    private var rearming: [SetWatches] = []
    /// The longest such request; shorter after a server has refused one.
    private var chunkBytes: Int

    init(maximumFrameBytes: Int) { chunkBytes = min(WatchChunks.defaultLimitBytes, maximumFrameBytes) }

    /// How many watchers there are.
    var count: Int { homes.count }
    var isRearming: Bool { !rearming.isEmpty }

    mutating func takeID() -> WatcherID {
        lastID &+= 1
        return WatcherID(rawValue: lastID)
    }

    // MARK: Requests

    /// A request that will arm a watch is on its way to the server.
    mutating func expect(_ interest: WatchInterest) {
        paths[interest.path, default: PathWatches()].coming[interest.kind] += 1
    }

    /// The request was answered.
    ///
    /// - Parameter isWanted: false if the caller has gone meanwhile: then nobody is entered.
    mutating func answered(_ interest: WatchInterest, _ error: ZooKeeperError.Code, isWanted: Bool) {
        guard error == .ok || (interest.kind == .existence && error == .noNode) else { return forget(interest) }
        // If the node is there, the watch is one of its data from now on.
        let kind = interest.kind == .existence && error == .ok ? .data : interest.kind
        paths[interest.path, default: PathWatches()].armed.insert(PathWatches.Armed(kind))
        forget(interest)
        guard isWanted else { return }
        paths[interest.path, default: PathWatches()][kind].append(interest.watcher)
        homes[interest.watcher] = (interest.path, kind)
        if kind == .recursive { recursiveCount += 1 }
    }

    private mutating func forget(_ interest: WatchInterest) {
        guard var entry = paths[interest.path] else { return }
        entry.coming[interest.kind] = max(entry.coming[interest.kind] - 1, 0)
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

    /// Who hears an event. One-shot watchers leave by it.
    /// - Returns: in the order of their registration.
    mutating func fired(_ kind: WatchEvent.Kind, at path: NodePath) -> [WatcherID] {
        var told: [WatcherID] = []
        if var entry = paths[path] {
            for once in Self.fired(by: kind) {
                told += entry[once]
                for watcher in entry[once] { homes[watcher] = nil }
                entry[once] = []
                entry.armed.remove(PathWatches.Armed(once))
            }
            told += entry.persistent
            paths[path] = entry.isIdle ? nil : entry
        }
        if recursiveCount > 0, kind != .childrenChanged {
            for above in Self.prefixes(of: path) { told += paths[above]?.recursive ?? [] }
        }
        return told.sorted()
    }

    /// Source: ClientProtocol.md, section 14, "watch bookkeeping".
    private static func fired(by kind: WatchEvent.Kind) -> [WatcherKind] {
        switch kind {
        case .created, .dataChanged: [.data, .existence]
        case .childrenChanged: [.children]
        case .deleted: [.data, .existence, .children]
        }
    }

    /// The path and every path above it, the root first.
    private static func prefixes(of path: NodePath) -> [NodePath] {
        var prefixes = [NodePath.root]
        let slash = UInt8(ascii: "/")
        for index in path.utf8.indices.dropFirst() where path.utf8[index] == slash {
            prefixes.append(NodePath(utf8: Array(path.utf8[..<index])))
        }
        if path != .root { prefixes.append(path) }
        return prefixes
    }

    // MARK: Leaving

    /// A watcher is not interested any more.
    /// - Returns: what the server can forget, if this was the last.
    mutating func drop(_ watcher: WatcherID) -> (path: NodePath, removal: WatchRemoval)? {
        if !optional.isEmpty { optional.remove(watcher) }
        guard let home = homes.removeValue(forKey: watcher), var entry = paths[home.path] else { return nil }
        entry[home.kind].removeAll { $0 == watcher }
        if home.kind == .recursive { recursiveCount -= 1 }
        paths[home.path] = entry
        return takeUnwanted(at: home.path)
    }

    /// What the server has armed at a path although nobody wants it.
    mutating func takeUnwanted(at path: NodePath) -> (path: NodePath, removal: WatchRemoval)? {
        guard var entry = paths[path] else { return nil }
        let removal = entry.takeUnwanted()
        paths[path] = entry.isIdle ? nil : entry
        return removal.map { (path, $0) }
    }

    /// The server has removed watches of a path: their watchers leave.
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
        for watcher in gone { homes[watcher] = nil }
        paths[path] = entry.isIdle ? nil : entry
        return gone.sorted()
    }

    /// Everybody leaves.
    mutating func removeAll() -> [WatcherID] {
        let all = homes.keys.sorted()
        (paths, homes, recursiveCount, rearming) = ([:], [:], 0, [])
        return all
    }

    // MARK: Connections

    /// The connection is gone, and with it everything that the server had armed and every request on its way.
    mutating func connectionLost(byServer: Bool) {
        if byServer, isRearming { chunkBytes = max(chunkBytes / 2, WatchChunks.shortestBytes) }
        rearming = []
        for index in paths.values.indices {
            paths.values[index].armed = []
            paths.values[index].coming = PathWatches.Coming()
        }
        paths = paths.filter { !$0.value.isIdle }
    }

    /// What a new connection must arm, cut into requests of limited length; from now on the server is taken to
    /// have it armed.
    ///
    /// A path whose data somebody watches and whose existence somebody else does goes into both lists: the server fires
    /// at most one of them.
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

    /// - Returns: the request that is answered; `nil` if none was sent.
    mutating func rearmAnswered() -> SetWatches? { isRearming ? rearming.removeFirst() : nil }

    /// Cuts a request that was too long for the server into shorter ones, without what nobody wants any more.
    ///
    /// - Returns: also the watchers of paths that do not fit into a request of their own: they leave.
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
