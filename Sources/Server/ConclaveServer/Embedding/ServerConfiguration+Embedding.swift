import ConclaveAdmin
import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity

/// Builds the configuration of a server that `RecipesEmbedded` runs inside an application, without any file.
extension ServerConfiguration {
    /// Parses configuration keys that a program has supplied. Unlike in a file, an unknown key is an error.
    ///
    /// - Parameters:
    ///   - origin: the name by which messages refer to `settings`.
    ///   - id: this server's id. A standalone server ignores it.
    package static func parse(
        settings: [String: String], origin: String, dataDirectory: String, id: ServerID
    ) throws(ZooKeeperError) -> (configuration: ServerConfiguration, warnings: [String]) {
        var parser = ConfigurationParser(file: origin)
        // The directory bypasses the parser, which would strip quotes and comments from its name.
        parser.configuration.dataDirectory = dataDirectory
        for (key, value) in settings.sorted(by: { $0.key < $1.key }) {
            guard ServerList.contains(key: key) || ConfigurationKey.find(key) != nil else {
                let hint = ConfigurationKey.suggestion(for: key).map { "; did you mean \($0)?" } ?? ""
                throw ZooKeeperError(.badConfiguration, message: "\(origin): there is no key \(key)\(hint)")
            }
            let parameter = ServerList.contains(key: key) ? "members" : origin
            try parser.take(ConfigurationEntry(key: key, value: value, origin: .variable(parameter)))
        }
        var (configuration, warnings) = try parser.finish()
        warnings += try configuration.identify(as: id)
        configuration.ensemble?.beginsWithAllVoters = true
        return (configuration, warnings)
    }

    /// Adds the members' client ports to the server list, so that the console can ask every member for its status. The
    /// server's own ports stay as they were parsed.
    package mutating func publishClientPorts(_ port: (ServerID) -> Int) {
        guard var members = ensemble?.configuration.members else { return }
        for index in members.indices {
            members[index].clientHost = members[index].addresses.first?.host
            members[index].clientPort = port(members[index].id)
        }
        // Client addresses cannot make a valid list invalid.
        if let list = try? EnsembleConfiguration(members: members) { ensemble?.configuration = list }
    }

    /// Returns a key without the optional prefix `zookeeper.`.
    package static func plainKey(_ key: String) -> String { ConfigurationKey.plain(key) }

    /// Requires clients and other servers to log in with SASL, and keeps the passwords in memory.
    ///
    /// - Parameters:
    ///   - superUser: the name under which clients log in.
    ///   - peerUser: the name under which servers log in to each other.
    ///   - passwords: the passwords that are valid for both names. This server presents the first one to its peers.
    package mutating func requireLogins(superUser: String, peerUser: String, passwords: [String]) {
        security.logins = passwords.map { Login(user: superUser, password: $0) }
        security.superUsers.append(superUser)
        security.requiresSASL = true
        ensemble?.security.logins = passwords.map { Login(user: peerUser, password: $0) }
        ensemble?.security.offersLogin = true
        ensemble?.security.logsIn = true
        ensemble?.security.requiresLogin = true
    }

    /// Every host on which this configuration can open a port.
    package var listeningHosts: [String] {
        let optional = [security.secureAddress, http.adminAddress, http.metricsAddress].compactMap(\.self)
        return [clientAddress] + optional + (ensemble?.listeningAddresses.map(\.host) ?? [])
    }

    /// Whether TLS is available on any port for clients.
    package var servesClientTLS: Bool { security.servesTLS }
}
