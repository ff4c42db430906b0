public import ConclaveCore
import ConclaveSession
import ConclaveWire

extension ZooKeeperClient {
    /// Creates a node.
    ///
    /// - Parameters:
    ///   - path: the node's path. In sequential modes, the server appends a sequence number.
    ///   - data: the node's data, limited to just under 1 MiB unless the server allows more. `nil` stores null.
    ///   - mode: the node's lifetime, and whether it is sequential.
    ///   - acl: the node's access control list.
    /// - Returns: the node's final path, including any sequence number, and its metadata.
    /// - Throws: `nodeExists`, `noNode` (no parent), `noChildrenForEphemerals`, `noAuth`, `invalidACL`,
    ///   `quotaExceeded`; after `connectionLoss` the node may exist: see ``createProtected(_:prefix:_:mode:acl:)``.
    @discardableResult
    public func create(
        _ path: String, _ data: [UInt8]? = [], mode: CreateMode = .persistent, acl: [ACL] = .clientDefault
    ) async throws(ZooKeeperError) -> ZooKeeperClient.CreatedNode {
        let request = try driver.request(.create(path, data, mode: mode, acl: acl))
        return try driver.created(await driver.outcome(of: request, "create", path), path)
    }

    /// Deletes a node that has no children.
    ///
    /// - Parameters:
    ///   - path: the node's path.
    ///   - version: the expected data version, or `nil` to accept any version.
    /// - Throws: `noNode`, `notEmpty`, `badVersion`, `noAuth`; `badArguments` for the version -1.
    public func delete(_ path: String, version: Int32? = nil) async throws(ZooKeeperError) {
        _ = try await driver.reply(to: try driver.request(.delete(path, version: version)), "delete", path)
    }

    /// Returns a node's metadata, or `nil` if the node does not exist.
    public func exists(_ path: String, consistency: ReadConsistency = .sequential) async throws(ZooKeeperError) -> Stat?
    {
        let full = try driver.fullPath(path, for: "exists")
        let outcome = await driver.outcome(of: .exists(path: full, watch: false), "exists", path, consistency)
        return try driver.existence(outcome, path)
    }

    /// Returns a node's data and metadata. Throws `noNode` or `noAuth`.
    public func data(at path: String, consistency: ReadConsistency = .sequential) async throws(ZooKeeperError)
        -> NodeData
    {
        let full = try driver.fullPath(path, for: "getData")
        let outcome = await driver.outcome(of: .getData(path: full, watch: false), "getData", path, consistency)
        return try driver.data(outcome, path)
    }

    /// Replaces the data of a node.
    ///
    /// - Parameters:
    ///   - path: the node's path.
    ///   - data: the new data. `nil` stores null.
    ///   - version: the expected data version, or `nil` to accept any version. -1 is a version like any other.
    /// - Throws: `noNode`, `badVersion`, `noAuth`, `quotaExceeded`. If a call with a version throws `connectionLoss`,
    ///   read the node before retrying, because `badVersion` on a retry may mean that the first attempt succeeded.
    @discardableResult
    public func setData(
        at path: String, to data: [UInt8]?, version: Int32? = nil
    ) async throws(ZooKeeperError) -> Stat {
        guard let version, version == WriteOperation.anyVersion else {
            return try await stat(try driver.request(.setData(path, data, version: version)), "setData", path)
        }
        let results = try await transaction(WriteOperation.replacing(path, by: data, atVersion: version))
        guard case .dataSet(let stat) = results.first else { throw ZooKeeperError(.protocolViolation, path: path) }
        return stat
    }

    /// Returns the sorted names of a node's children, and the node's metadata. Throws `noNode` or `noAuth`.
    public func children(of path: String, consistency: ReadConsistency = .sequential) async throws(ZooKeeperError)
        -> Children
    {
        let full = try driver.fullPath(path, for: "getChildren")
        let outcome = await driver.outcome(
            of: .getChildren2(path: full, watch: false), "getChildren", path, consistency)
        return try driver.children(outcome, path)
    }

    /// Returns a node's access control list and metadata. Password hashes are hidden unless the client has admin
    /// permission.
    public func acl(of path: String, consistency: ReadConsistency = .sequential) async throws(ZooKeeperError) -> (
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
    ///   - path: the node's path.
    ///   - acl: the new access control list.
    ///   - version: the expected ACL version (`aversion`), or `nil` to accept any version.
    @discardableResult
    public func setACL(
        of path: String, to acl: [ACL], version: Int32? = nil
    ) async throws(ZooKeeperError) -> Stat {
        let full = try driver.fullPath(path, for: "setACL")
        let request = ClientRequest.setACL(path: full, acl: acl, version: try driver.expected(version, at: path))
        return try await stat(request, "setACL", path)
    }

    /// Waits until the connected server has applied every write that was committed before this call, so that later
    /// reads see those writes. Conclave's leader first confirms that it is still the leader, whereas Apache ZooKeeper's
    /// leader does not.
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
