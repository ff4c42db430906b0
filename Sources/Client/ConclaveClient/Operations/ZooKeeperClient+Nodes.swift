public import ConclaveCore
import ConclaveSession
import ConclaveWire

extension ZooKeeperClient {
    /// Makes a node.
    ///
    /// - Parameters:
    ///   - path: where the node goes. For sequential modes the server adds a number to its name.
    ///   - data: what the node contains: a little less than 1 MiB unless the server allows more; `nil` is null.
    ///   - mode: how long the node stays, and whether the server numbers it.
    ///   - acl: who may do what with the node.
    /// - Returns: the path, completed by the server's number for sequential modes, and the node's facts.
    /// - Throws: `nodeExists`, `noNode` (no parent), `noChildrenForEphemerals`, `noAuth`, `invalidACL`,
    ///   `quotaExceeded`; after `connectionLoss` the node may exist: see ``createProtected(_:prefix:_:mode:acl:)``.
    @discardableResult
    public func create(
        _ path: String, _ data: [UInt8]? = [], mode: CreateMode = .persistent, acl: [ACL] = .clientDefault
    ) async throws(ZooKeeperError) -> CreatedNode {
        let request = try driver.request(.create(path, data, mode: mode, acl: acl))
        return try driver.created(await driver.outcome(of: request, "create", path), path)
    }

    /// Deletes a node that has no children.
    ///
    /// - Parameters:
    ///   - path: the node.
    ///   - version: the data version it must have; `nil` takes any.
    /// - Throws: `noNode`, `notEmpty`, `badVersion`, `noAuth`.
    public func delete(_ path: String, version: Int32? = nil) async throws(ZooKeeperError) {
        let full = try driver.fullPath(path, for: "delete")
        _ = try await driver.reply(to: .delete(path: full, version: version ?? -1), "delete", path)
    }

    /// The facts of a node; `nil` if it does not exist.
    public func exists(_ path: String) async throws(ZooKeeperError) -> Stat? {
        try await exists(path, consistency: .sequential)
    }

    /// As ``exists(_:)``, and as new as `consistency` says.
    public func exists(_ path: String, consistency: ReadConsistency) async throws(ZooKeeperError) -> Stat? {
        let full = try driver.fullPath(path, for: "exists")
        let outcome = await driver.outcome(of: .exists(path: full, watch: false), "exists", path, consistency)
        return try driver.existence(outcome, path)
    }

    /// The data and facts of a node. Throws `noNode`, `noAuth`.
    public func data(at path: String) async throws(ZooKeeperError) -> NodeData {
        try await data(at: path, consistency: .sequential)
    }

    /// As ``data(at:)``, and as new as `consistency` says.
    public func data(at path: String, consistency: ReadConsistency) async throws(ZooKeeperError) -> NodeData {
        let full = try driver.fullPath(path, for: "getData")
        let outcome = await driver.outcome(of: .getData(path: full, watch: false), "getData", path, consistency)
        return try driver.data(outcome, path)
    }

    /// Replaces the data of a node.
    ///
    /// - Parameters:
    ///   - path: the node.
    ///   - data: what it contains from now on; `nil` is null.
    ///   - version: the data version it must have before; `nil` takes any.
    /// - Throws: `noNode`, `badVersion`, `noAuth`, `quotaExceeded`. After `connectionLoss` with a version, read back
    ///   before trying again: `badVersion` may mean that the first attempt was done.
    @discardableResult
    public func setData(
        at path: String, to data: [UInt8]?, version: Int32? = nil
    ) async throws(ZooKeeperError) -> Stat {
        let full = try driver.fullPath(path, for: "setData")
        let request = ClientRequest.setData(path: full, data: data, version: version ?? -1)
        return try await stat(request, "setData", path)
    }

    /// The children of a node, sorted, and the node's facts. Throws `noNode`, `noAuth`.
    public func children(of path: String) async throws(ZooKeeperError) -> Children {
        try await children(of: path, consistency: .sequential)
    }

    /// As ``children(of:)``, and as new as `consistency` says.
    public func children(of path: String, consistency: ReadConsistency) async throws(ZooKeeperError) -> Children {
        let full = try driver.fullPath(path, for: "getChildren")
        let outcome = await driver.outcome(
            of: .getChildren2(path: full, watch: false), "getChildren", path, consistency)
        return try driver.children(outcome, path)
    }

    /// Who may do what with a node, and its facts. Without admin permission password hashes are hidden.
    public func acl(of path: String) async throws(ZooKeeperError) -> (acl: [ACL], stat: Stat) {
        try await acl(of: path, consistency: .sequential)
    }

    /// As ``acl(of:)``, and as new as `consistency` says.
    public func acl(of path: String, consistency: ReadConsistency) async throws(ZooKeeperError) -> (
        acl: [ACL], stat: Stat
    ) {
        let reply = try await driver.reply(
            to: .getACL(path: try driver.fullPath(path, for: "getACL")), "getACL", path, consistency)
        guard case .acl(let acl, let stat) = reply else { throw driver.unexpected(reply, "getACL", path) }
        return (acl, stat)
    }

    /// Replaces the access control list of a node.
    ///
    /// - Parameters:
    ///   - path: the node.
    ///   - acl: who may do what with it from now on.
    ///   - version: the ACL version (`aversion`) it must have before; `nil` takes any.
    @discardableResult
    public func setACL(
        of path: String, to acl: [ACL], version: Int32? = nil
    ) async throws(ZooKeeperError) -> Stat {
        let full = try driver.fullPath(path, for: "setACL")
        return try await stat(.setACL(path: full, acl: acl, version: version ?? -1), "setACL", path)
    }

    /// Returns when the connected server has everything that was committed before the call: reads after it are at least
    /// so new. Conclave's leader makes sure that it still leads; Apache's does not.
    public func sync(_ path: String = "/") async throws(ZooKeeperError) {
        _ = try await driver.reply(to: .sync(path: try driver.fullPath(path, for: "sync")), "sync", path)
    }

    private func stat(_ request: ClientRequest, _ name: String, _ path: String) async throws(ZooKeeperError) -> Stat {
        let reply = try await driver.reply(to: request, name, path)
        guard case .stat(let stat) = reply else { throw driver.unexpected(reply, name, path) }
        return stat
    }

    func chrootless(_ path: String) -> String { driver.chroot.visible(path) }
}
