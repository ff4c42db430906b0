public import ConclaveCore
import ConclaveSession
import ConclaveWire

extension ZooKeeperClient {
    /// Returns a node's data, and a watch that fires when the data is next set or the node is deleted. Reading and
    /// setting the watch are atomic, so no change is missed.
    ///
    /// If the node does not exist, this throws `noNode` and sets no watch; see ``watchExists(_:)``.
    public func watchData(at path: String, consistency: ReadConsistency = .sequential) async throws(ZooKeeperError) -> (
        node: NodeData, change: Watch
    ) {
        let full = try driver.fullPath(path, for: "getData")
        let (outcome, change) = await driver.outcome(
            of: .getData(path: full, watch: true), "getData", path, arming: .data, at: full, consistency)
        return (try driver.data(outcome, path), change)
    }

    /// Returns a node's metadata, or `nil` if it does not exist, and a watch that fires when the node is created,
    /// changed or deleted.
    public func watchExists(_ path: String, consistency: ReadConsistency = .sequential) async throws(ZooKeeperError)
        -> (
            stat: Stat?, change: Watch
        )
    {
        let full = try driver.fullPath(path, for: "exists")
        let (outcome, change) = await driver.outcome(
            of: .exists(path: full, watch: true), "exists", path, arming: .existence, at: full, consistency)
        return (try driver.existence(outcome, path), change)
    }

    /// Returns a node's children, and a watch that fires when a child is created or deleted, or the node itself is
    /// deleted.
    public func watchChildren(of path: String, consistency: ReadConsistency = .sequential) async throws(ZooKeeperError)
        -> (
            children: Children, change: Watch
        )
    {
        let full = try driver.fullPath(path, for: "getChildren")
        let (outcome, change) = await driver.outcome(
            of: .getChildren2(path: full, watch: true), "getChildren", path, arming: .children, at: full, consistency)
        return (try driver.children(outcome, path), change)
    }

    /// Sets a persistent watch on a path or, with `recursive`, on the path and all its descendants. The node need not
    /// exist.
    ///
    /// Both kinds report nodes being created, changed and deleted. A non-recursive watch also reports changes to the
    /// list of children. Events are missed while the client is disconnected, so read the nodes again after
    /// ``SessionState/reconnected``.
    ///
    /// Apache ZooKeeper 3.8 keeps one kind of watch per path and connection, so setting a one-shot watch on the same
    /// path ends the persistent watch (ZOOKEEPER-4466).
    public func watch(_ path: String, recursive: Bool = false) async throws(ZooKeeperError) -> PersistentWatch {
        let full = try driver.fullPath(path, for: "addWatch")
        let (outcome, watch) = await driver.outcome(
            of: .addWatch(path: full, mode: recursive ? 1 : 0), path, persistentAt: full, recursive: recursive)
        _ = try driver.body(outcome, "addWatch", path)
        return watch
    }

    /// Removes this client's watches on a path. Waiting on a removed watch throws `noWatcher`.
    ///
    /// - Throws: `noWatcher` if the server had no such watch.
    public func removeWatches(at path: String, kind: Watch.Kind) async throws(ZooKeeperError) {
        let full = try driver.fullPath(path, for: "removeWatches")
        let removal: WatchRemoval =
            switch kind {
            case .data: .data
            case .children: .children
            case .any: .any
            }
        _ = try driver.body(await driver.removeWatches(removal, at: full, path), "removeWatches", path)
    }
}
