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
        return (configuration, warnings)
    }

    /// Makes this configuration, which was parsed for `server`, follow a roster.
    ///
    /// The roster's lists name the members' client ports, so that the console can ask every member for its status. The
    /// server's own ports stay as they were parsed.
    package mutating func embed(_ server: EnsembleMember, in roster: MemberRoster, desiring desired: DesiredMembers) {
        guard var settings = ensemble else { return }
        (settings.configuration, settings.pending) = (roster.list, roster.pending)
        settings.embedded = EmbeddedMember(
            desired, as: server, roster, listensEverywhere: settings.listensOnAllAddresses)
        ensemble = settings
    }

    /// Returns a key without the optional prefix `zookeeper.`.
    package static func plainKey(_ key: String) -> String { ConfigurationKey.plain(key) }

    /// Requires clients and other servers to log in with SASL, and keeps the passwords in memory. A member of an
    /// ensemble must have been embedded first.
    ///
    /// - Parameters:
    ///   - superUser: the name under which clients log in.
    ///   - passwords: the passwords of clients and servers. This server presents the first one to its peers.
    package mutating func requireLogins(superUser: String, passwords: [String]) {
        security.logins = passwords.map { Login(user: superUser, password: $0) }
        security.superUsers.append(superUser)
        security.requiresSASL = true
        guard let names = ensemble?.embedded?.login else { return }
        let users = names.own == names.lasting ? [names.own] : [names.own, names.lasting]
        ensemble?.security.logins = users.flatMap { user in passwords.map { Login(user: user, password: $0) } }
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
