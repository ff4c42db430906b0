public import ConclaveCore
import ConclaveSession
import ConclaveWire

extension ZooKeeperClient {
    /// The ephemeral nodes of this session at or below a path, sorted.
    public func ephemerals(under prefix: String = "/") async throws(ZooKeeperError) -> [String] {
        let full = try driver.fullPath(prefix, for: "getEphemerals")
        let reply = try await driver.reply(to: .getEphemerals(prefix: full), "getEphemerals", prefix)
        guard case .names(let paths) = reply else { throw driver.unexpected(reply, "getEphemerals", prefix) }
        // The server matches by string prefix, so it also returns /ab for /a. Filter out such paths.
        let folder = full == .root ? "/" : full.text + "/"
        return paths.filter { $0 == full.text || $0.hasPrefix(folder) }.map(chrootless).sorted()
    }

    /// Returns the number of nodes below a node, at any depth.
    public func descendantCount(of path: String) async throws(ZooKeeperError) -> Int {
        let full = try driver.fullPath(path, for: "getAllChildrenNumber")
        let reply = try await driver.reply(to: .getAllChildrenNumber(path: full), "getAllChildrenNumber", path)
        guard case .count(let count) = reply else { throw driver.unexpected(reply, "getAllChildrenNumber", path) }
        return Int(count)
    }

    /// Returns the identities that the server has authenticated for this connection.
    public func identities() async throws(ZooKeeperError) -> [Identity] {
        let reply = try await driver.reply(to: .whoAmI, "whoAmI", nil)
        guard case .identities(let identities) = reply else { throw driver.unexpected(reply, "whoAmI", nil) }
        return identities
    }

    /// Adds an identity to the session. The client resends the credential on every later connection.
    ///
    /// - Throws: `authenticationFailed`, which ends the session.
    public func authenticate(_ credential: Credential) async throws(ZooKeeperError) {
        let outcome = await driver.authenticate(SessionCredential(scheme: credential.scheme, secret: credential.secret))
        _ = try driver.body(outcome, "authenticate with scheme \(credential.scheme)", nil)
    }

    /// Returns the ensemble's configuration as text, with one server per line. It is empty on a standalone server.
    public func configuration() async throws(ZooKeeperError) -> NodeData {
        // This path is absolute, so the chroot prefix is not added.
        let path = "/zookeeper/config"
        let request = ClientRequest.getData(path: NodePath(path), watch: false)
        let reply = try await driver.reply(to: request, "getData", path)
        guard case .data(let data, let stat) = reply else { throw driver.unexpected(reply, "getData", path) }
        return NodeData(data: data, stat: stat)
    }

    /// Returns the ensemble's configuration, and a watch that fires on its next change.
    package func watchConfiguration() async throws(ZooKeeperError) -> (node: NodeData, change: Watch) {
        let path = NodePath("/zookeeper/config")
        let (outcome, change) = await driver.outcome(
            of: .getData(path: path, watch: true), "getData", path.text, arming: .data, at: path, .sequential)
        return (try driver.data(outcome, path.text), change)
    }

    /// Changes the membership of the ensemble, either incrementally or by replacing the whole list.
    ///
    /// - Parameters:
    ///   - joining: the `server.N=…` lines of the servers to add, separated by commas.
    ///   - leaving: the ids of the servers to remove, separated by commas.
    ///   - members: all `server.N=…` lines of the new configuration. It cannot be combined with `joining` or `leaving`.
    ///   - version: the expected version (`mzxid`) of the current configuration, or -1 to accept any version.
    /// - Returns: the new configuration.
    @discardableResult
    public func reconfigure(
        joining: String? = nil, leaving: String? = nil, members: String? = nil, fromVersion version: Int64 = -1
    ) async throws(ZooKeeperError) -> NodeData {
        let request = ClientRequest.reconfig(
            joining: joining, leaving: leaving, newMembers: members, version: version)
        let reply = try await driver.reply(to: request, "reconfigure", nil)
        guard case .configuration(let text, let stat) = reply else {
            throw driver.unexpected(reply, "reconfigure", nil)
        }
        return NodeData(data: text, stat: stat)
    }
}
