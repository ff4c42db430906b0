import ConclaveCore

/// Statistics for the four-letter words `wchs`, `wchc`, `wchp` and `mntr`.
///
/// As in Apache's server, the first three omit child watches.
extension WatchTable {
    package struct Summary: Equatable, Sendable {
        package var watchers: Int
        package var paths: Int
        package var watches: Int

        package init(watchers: Int = 0, paths: Int = 0, watches: Int = 0) {
            self.watchers = watchers
            self.paths = paths
            self.watches = watches
        }
    }

    private static let dataTable: WatchModes = [.data, .early, .persistent, .recursive]

    /// The totals that `wchs` reports. Cost: one pass over all watches.
    package var summary: Summary {
        var summary = Summary()
        var seen: Set<UInt32> = []
        for path in paths {
            let watches = path.watches.filter { !$0.modes.isDisjoint(with: Self.dataTable) }
            if !watches.isEmpty { summary.paths += 1 }
            summary.watches += watches.count
            for watch in watches { seen.insert(watch.slot) }
        }
        summary.watchers = seen.count
        return summary
    }

    /// The watch count as Apache's server 3.9 reports it. That server has separate tables for data and child watches,
    /// so a persistent watch counts twice. Cost: O(1).
    package var entryCount: Int { count + extraEntryCount }

    /// How many paths a connection watches, in any way.
    package func watchCount(of watcher: UInt64) -> Int {
        slotOfWatcher[watcher].map { watchers[Int($0)].places.count } ?? 0
    }

    /// Returns up to `limit` of the paths that a connection watches. Use it only for display, because the selection and
    /// order depend on hashing.
    package func watchedPaths(of watcher: UInt64, limit: Int) -> [NodePath] {
        guard let slot = slotOfWatcher[watcher] else { return [] }
        return watchers[Int(slot)].places.keys.prefix(limit).map { paths[Int($0)].path }
    }

    /// Connections in ascending order with the paths that they watch, sorted.
    package var pathsByWatcher: [(watcher: UInt64, paths: [NodePath])] {
        var result: [UInt64: [NodePath]] = [:]
        for (path, watchers) in watchersByPath {
            for watcher in watchers { result[watcher, default: []].append(path) }
        }
        return result.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// Paths, sorted, with the connections that watch them in ascending order.
    package var watchersByPath: [(path: NodePath, watchers: [UInt64])] {
        var result: [(path: NodePath, watchers: [UInt64])] = []
        for path in paths {
            let numbers = path.watches.filter { !$0.modes.isDisjoint(with: Self.dataTable) }.map(\.watcher)
            if !numbers.isEmpty { result.append((path.path, numbers.sorted())) }
        }
        return result.sorted { $0.path < $1.path }
    }
}
