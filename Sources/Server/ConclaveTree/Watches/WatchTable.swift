import ConclaveCore

/// Records which connections watch which paths, and in which modes.
///
/// A watcher is a connection, identified by a number that is never reused, and its watches end when it closes. Firing
/// costs one step for each watcher of the path. A change that is not watched costs two lookups, or none if the table is
/// empty.
package struct WatchTable: Sendable {
    static let none = UInt32.max

    /// One connection's watch on one path.
    struct Watch: Sendable {
        var watcher: UInt64
        /// The connection's index in `watchers`.
        var slot: UInt32
        var modes: WatchModes
    }

    struct Path: Sendable {
        var path: NodePath
        /// The watches on this path, in an arbitrary but deterministic order.
        var watches: [Watch] = []
        /// The next path with the same hash, or the next free slot.
        var next = WatchTable.none
    }

    struct Watcher: Sendable {
        /// Maps the slot of each watched path to the watch's index in that path's list. The dictionary's order must not
        /// affect the server's behaviour.
        var places: [UInt32: Int] = [:]
        /// The estimated memory of this connection's watches.
        var bytes = 0

        mutating func add(_ path: UInt32, at place: Int, _ cost: Int) {
            places[path] = place
            bytes += cost
        }

        mutating func remove(_ path: UInt32, _ cost: Int) {
            places[path] = nil
            bytes -= cost
        }
    }

    /// The limits on watches. A watch's memory is estimated as its path length plus ``watchOverheadBytes``.
    package struct Budget: Equatable, Sendable {
        /// The maximum number of paths that one connection may watch, regardless of their size.
        package var pathsPerWatcher = Int.max
        package var bytesPerWatcher = Limits.watchBytesPerConnection.value
        package var bytes = Limits.watchBytes.value

        package init() {}
    }

    /// The estimated memory of a watch apart from its path: its entries in the lists and hash tables.
    package static let watchOverheadBytes = 200

    package let budget: Budget

    var paths: [Path] = []
    private var freePath = WatchTable.none
    private var pathOfHash: [UInt64: UInt32] = [:]
    var watchers: [Watcher] = []
    private var freeWatchers: [UInt32] = []
    var slotOfWatcher: [UInt64: UInt32] = [:]
    let hash: PathHash
    /// How many watches there are: pairs of connection and path.
    package private(set) var count = 0
    /// The estimated memory of all watches.
    package private(set) var bytes = 0
    var recursiveCount = 0
    /// The number of watches that cover both data and children; see ``WatchModes/extraEntries``.
    private(set) var extraEntryCount = 0

    package init(budget: Budget = Budget(), hashSeed: UInt64 = 0x6A09_E667_F3BC_C908) {
        self.budget = budget
        hash = PathHash(seed: hashSeed)
    }

    package var isEmpty: Bool { count == 0 }

    // MARK: Adding and removing

    /// Adds `modes` to a connection's watch on a path. The path is copied only if it is new. Cost: O(1).
    ///
    /// - Returns: `false`, and nothing is added, if there is no room in the ``budget``.
    package mutating func add(_ path: Span<UInt8>, _ modes: WatchModes, for watcher: UInt64) -> Bool {
        guard let pathSlot = find(path) else {
            var copy = [UInt8](repeating: DataTree.slash, count: max(1, path.count))
            ByteRuns.copy(path, into: &copy, at: 0)
            return add(NodePath(utf8: copy), modes, for: watcher)
        }
        return add(at: pathSlot, modes, for: watcher)
    }

    /// Adds `modes` to a connection's watch on a path. Cost: O(1).
    ///
    /// - Returns: `false`, and nothing is added, if there is no room in the ``budget``.
    package mutating func add(_ path: NodePath, _ modes: WatchModes, for watcher: UInt64) -> Bool {
        let path = path.utf8.isEmpty ? .root : path
        if let pathSlot = find(path.utf8.span) { return add(at: pathSlot, modes, for: watcher) }
        let slot = watcherSlot(watcher)
        guard hasRoom(slot, for: Self.cost(path)) else { return false }
        return add(at: makePath(path), modes, for: watcher)
    }

    private mutating func add(at pathSlot: UInt32, _ modes: WatchModes, for watcher: UInt64) -> Bool {
        let slot = watcherSlot(watcher)
        if let place = watchers[Int(slot)].places[pathSlot] {
            setModes(at: pathSlot, place, paths[Int(pathSlot)].watches[place].modes.union(modes))
            return true
        }
        let cost = Self.cost(paths[Int(pathSlot)].path)
        guard hasRoom(slot, for: cost) else { return false }
        bytes += cost
        watchers[Int(slot)].add(pathSlot, at: paths[Int(pathSlot)].watches.count, cost)
        paths[Int(pathSlot)].watches.append(Watch(watcher: watcher, slot: slot, modes: modes))
        count += 1
        extraEntryCount &+= modes.extraEntries
        if modes.contains(.recursive) { recursiveCount += 1 }
        return true
    }

    private static func cost(_ path: NodePath) -> Int { path.utf8.count + watchOverheadBytes }

    private func hasRoom(_ slot: UInt32, for cost: Int) -> Bool {
        watchers[Int(slot)].places.count < budget.pathsPerWatcher
            && watchers[Int(slot)].bytes + cost <= budget.bytesPerWatcher && bytes + cost <= budget.bytes
    }

    /// Whether a connection watches a path in one of the given ways.
    package func contains(_ path: NodePath, _ modes: WatchModes, for watcher: UInt64) -> Bool {
        self.modes(path, for: watcher).isDisjoint(with: modes) == false
    }

    /// The ways in which a connection watches a path.
    package func modes(_ path: NodePath, for watcher: UInt64) -> WatchModes {
        let path = path.utf8.isEmpty ? .root : path
        guard let slot = slotOfWatcher[watcher], let pathSlot = find(path.utf8.span),
            let place = watchers[Int(slot)].places[pathSlot]
        else { return [] }
        return paths[Int(pathSlot)].watches[place].modes
    }

    /// Removes exactly the given modes from a connection's watch (ZOOKEEPER-4472).
    /// - Returns: `false` if the watch had none of these modes.
    package mutating func remove(_ path: NodePath, _ modes: WatchModes, for watcher: UInt64) -> Bool {
        let path = path.utf8.isEmpty ? .root : path
        guard let slot = slotOfWatcher[watcher], let pathSlot = find(path.utf8.span),
            let place = watchers[Int(slot)].places[pathSlot]
        else { return false }
        let present = paths[Int(pathSlot)].watches[place].modes
        guard !present.isDisjoint(with: modes) else { return false }
        setModes(at: pathSlot, place, present.subtracting(modes))
        return true
    }

    /// Forgets a connection; to be called once it is closed. Cost: the number of its watches.
    package mutating func removeAll(of watcher: UInt64) {
        guard let slot = slotOfWatcher[watcher] else { return }
        let places = watchers[Int(slot)].places
        bytes -= watchers[Int(slot)].bytes
        watchers[Int(slot)].bytes = 0
        // Iterating the dictionary is safe: each watch is on a different path, so the order affects only how path slots
        // are reused, which is not observable. Clear the watcher's own map in one step.
        watchers[Int(slot)].places = [:]
        for (pathSlot, place) in places {
            if paths[Int(pathSlot)].watches[place].modes.contains(.recursive) { recursiveCount -= 1 }
            extraEntryCount &-= paths[Int(pathSlot)].watches[place].modes.extraEntries
            removeWatch(at: pathSlot, place)
        }
        slotOfWatcher[watcher] = nil
        freeWatchers.append(slot)
    }

    /// Sets the modes of a watch, or removes the watch if `modes` is empty.
    private mutating func setModes(at pathSlot: UInt32, _ place: Int, _ modes: WatchModes) {
        let old = paths[Int(pathSlot)].watches[place].modes
        recursiveCount += (modes.contains(.recursive) ? 1 : 0) - (old.contains(.recursive) ? 1 : 0)
        extraEntryCount &+= modes.extraEntries &- old.extraEntries
        guard modes.isEmpty else { return paths[Int(pathSlot)].watches[place].modes = modes }
        let slot = paths[Int(pathSlot)].watches[place].slot
        let cost = Self.cost(paths[Int(pathSlot)].path)
        watchers[Int(slot)].remove(pathSlot, cost)
        bytes -= cost
        removeWatch(at: pathSlot, place)
    }

    /// Removes a watch from a path's list by moving the last watch into its position.
    private mutating func removeWatch(at pathSlot: UInt32, _ place: Int) {
        let last = paths[Int(pathSlot)].watches.removeLast()
        if place < paths[Int(pathSlot)].watches.count {
            paths[Int(pathSlot)].watches[place] = last
            watchers[Int(last.slot)].places[pathSlot] = place
        }
        count -= 1
        if paths[Int(pathSlot)].watches.isEmpty { dropPath(pathSlot) }
    }

    // MARK: Firing

    /// Appends the connections that must receive an event to `output`, and removes the one-shot watches that it
    /// consumes.
    ///
    /// - Parameters:
    ///   - heard: the modes that receive the event.
    ///   - used: the modes that the event removes.
    mutating func fire(at path: Span<UInt8>, notifying: WatchModes, used: WatchModes, into output: inout [UInt64]) {
        guard let pathSlot = find(path) else { return }
        var kept = 0
        let cost = Self.cost(paths[Int(pathSlot)].path)
        let total = paths[Int(pathSlot)].watches.count
        for place in 0..<total {
            var watch = paths[Int(pathSlot)].watches[place]
            if !watch.modes.isDisjoint(with: notifying) { output.append(watch.watcher) }
            if extraEntryCount > 0 {
                extraEntryCount &-= watch.modes.extraEntries &- watch.modes.subtracting(used).extraEntries
            }
            watch.modes.subtract(used)
            if watch.modes.isEmpty {
                watchers[Int(watch.slot)].remove(pathSlot, cost)
            } else {
                if kept != place { watchers[Int(watch.slot)].places[pathSlot] = kept }
                paths[Int(pathSlot)].watches[kept] = watch
                kept += 1
            }
        }
        paths[Int(pathSlot)].watches.removeLast(total - kept)
        count -= total - kept
        bytes -= (total - kept) * cost
        if kept == 0 { dropPath(pathSlot) }
    }

    /// Appends the connections that have a recursive watch on `path` to `output`.
    func listRecursive(at path: Span<UInt8>, into output: inout [UInt64]) {
        guard let pathSlot = find(path) else { return }
        for watch in paths[Int(pathSlot)].watches where watch.modes.contains(.recursive) {
            output.append(watch.watcher)
        }
    }

    // MARK: Slots

    private func find(_ path: Span<UInt8>) -> UInt32? {
        guard var slot = pathOfHash[hash(path)] else { return nil }
        while slot != Self.none {
            let bytes = paths[Int(slot)].path.utf8
            if bytes.count == path.count, ByteRuns.areEqual(bytes.span, at: 0, path, at: 0, count: path.count) {
                return slot
            }
            slot = paths[Int(slot)].next
        }
        return nil
    }

    private mutating func makePath(_ path: NodePath) -> UInt32 {
        let key = hash(path.utf8.span)
        let entry = Path(path: path, next: pathOfHash[key] ?? Self.none)
        let slot: UInt32
        if freePath != Self.none {
            slot = freePath
            freePath = paths[Int(slot)].next
            paths[Int(slot)] = entry
        } else {
            slot = UInt32(truncatingIfNeeded: paths.count)
            paths.append(entry)
        }
        pathOfHash[key] = slot
        return slot
    }

    private mutating func dropPath(_ slot: UInt32) {
        let bytes = paths[Int(slot)].path.utf8
        let key = hash(bytes.span)
        let next = paths[Int(slot)].next
        if pathOfHash[key] == slot {
            pathOfHash[key] = next == Self.none ? nil : next
        } else {
            var walk = pathOfHash[key] ?? Self.none
            while walk != Self.none {
                if paths[Int(walk)].next == slot { paths[Int(walk)].next = next }
                walk = paths[Int(walk)].next
            }
        }
        paths[Int(slot)] = Path(path: .root, next: freePath)
        freePath = slot
    }

    private mutating func watcherSlot(_ watcher: UInt64) -> UInt32 {
        if let slot = slotOfWatcher[watcher] { return slot }
        let slot: UInt32
        if let free = freeWatchers.popLast() {
            slot = free
        } else {
            slot = UInt32(truncatingIfNeeded: watchers.count)
            watchers.append(Watcher())
        }
        slotOfWatcher[watcher] = slot
        return slot
    }
}
