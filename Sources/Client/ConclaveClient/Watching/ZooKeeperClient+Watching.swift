public import ConclaveCore
import ConclaveSession
import ConclaveWire

extension ZooKeeperClient {
    /// The data of a node, and a watch on its next change: data set or node deleted. Nothing happens unseen between the
    /// two.
    ///
    /// Throws `noNode` and arms nothing if there is no node; see ``watchExists(_:)``.
    public func watchData(at path: String) async throws(ZooKeeperError) -> (node: NodeData, change: Watch) {
        try await watchData(at: path, consistency: .sequential)
    }

    /// As ``watchData(at:)``, and as new as `consistency` says.
    public func watchData(at path: String, consistency: ReadConsistency) async throws(ZooKeeperError) -> (
        node: NodeData, change: Watch
    ) {
        let full = try driver.fullPath(path, for: "getData")
        let (outcome, change) = await driver.outcome(
            of: .getData(path: full, watch: true), "getData", path, arming: .data, at: full, consistency)
        return (try driver.data(outcome, path), change)
    }

    /// The facts of a node, `nil` if it does not exist, and a watch on its creation, change or deletion.
    public func watchExists(_ path: String) async throws(ZooKeeperError) -> (stat: Stat?, change: Watch) {
        try await watchExists(path, consistency: .sequential)
    }

    /// As ``watchExists(_:)``, and as new as `consistency` says.
    public func watchExists(_ path: String, consistency: ReadConsistency) async throws(ZooKeeperError) -> (
        stat: Stat?, change: Watch
    ) {
        let full = try driver.fullPath(path, for: "exists")
        let (outcome, change) = await driver.outcome(
            of: .exists(path: full, watch: true), "exists", path, arming: .existence, at: full, consistency)
        return (try driver.existence(outcome, path), change)
    }

    /// The children of a node, and a watch on the next child that comes or goes, or on the node's own deletion.
    public func watchChildren(of path: String) async throws(ZooKeeperError) -> (children: Children, change: Watch) {
        try await watchChildren(of: path, consistency: .sequential)
    }

    /// As ``watchChildren(of:)``, and as new as `consistency` says.
    public func watchChildren(of path: String, consistency: ReadConsistency) async throws(ZooKeeperError) -> (
        children: Children, change: Watch
    ) {
        let full = try driver.fullPath(path, for: "getChildren")
        let (outcome, change) = await driver.outcome(
            of: .getChildren2(path: full, watch: true), "getChildren", path, arming: .children, at: full, consistency)
        return (try driver.children(outcome, path), change)
    }

    /// Every event of a path from now on, or with `recursive` of the path and everything below it. The node need not
    /// exist.
    ///
    /// A recursive watch tells of nodes created, changed and deleted, a plain one also of its children coming and
    /// going. While the client is disconnected events are missed: read again after ``SessionState/reconnected``.
    ///
    /// An Apache 3.8 server keeps one kind of watch for a path and connection: arming a one-shot watch at the same path
    /// ends a persistent one there (ZOOKEEPER-4466).
    public func watch(_ path: String, recursive: Bool = false) async throws(ZooKeeperError) -> PersistentWatch {
        let full = try driver.fullPath(path, for: "addWatch")
        let (outcome, watch) = await driver.outcome(
            of: .addWatch(path: full, mode: recursive ? 1 : 0), path, persistentAt: full, recursive: recursive)
        _ = try driver.body(outcome, "addWatch", path)
        return watch
    }

    /// Removes this client's watches at a path; they throw `noWatcher` from then on.
    ///
    /// - Throws: `noWatcher` if the server had none.
    public func removeWatches(at path: String, kind: WatchKind) async throws(ZooKeeperError) {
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
