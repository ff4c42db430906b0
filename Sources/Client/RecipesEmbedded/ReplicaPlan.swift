import ConclaveClient
import ConclaveConsensus
import ConclaveCore
import ConclaveServer
import ConclaveWire

/// The client options and the server configuration that follow from the arguments of `withEmbeddedEnsemble`. Making a
/// plan validates the arguments, and performs no I/O.
struct ReplicaPlan: Sendable {
    /// The SASL user of every client that knows the secret. The tool uses the same name as the application, so that
    /// each can read the nodes that the other creates.
    static let superUser = "embedded"
    static let shortestSecret = 16

    /// The shortest session timeout is two ticks, so the tick is short. The limits that are counted in
    /// ticks keep their usual durations, because shorter ones would cause elections on slow disks. The limit on
    /// connections leaves most of the usual 1,024 file descriptors to the application.
    private static let defaultSettings = [
        "tickTime": "500", "initLimit": "40", "syncLimit": "20", "maxSessionTimeout": "60000", "maxCnxns": "256",
    ]
    /// The keys that the arguments determine. A name that ends in a dot stands for all keys that begin with it.
    private static let reservedKeys = [
        "dataDir", "clientPort", "server.", "group.", "weight.", "dynamicConfigFile", "reconfigEnabled",
        "standaloneEnabled", "quorum.auth.", "enforce.auth.", "sessionRequireClientSASLAuth", "allowSaslFailedClients",
    ]

    let dataDirectory: String
    let connectString: String
    /// The members that the replica asks for, or `nil` if it is standalone.
    let desired: DesiredMembers?
    private(set) var client: ZooKeeperClient.Options
    /// The configuration of the local server in a new ensemble, or `nil` if this replica is not among the members. A
    /// stored roster takes precedence; see ``configuration(of:in:)``.
    private(set) var server: ServerConfiguration?
    /// The error to throw unless the data directory shows that this replica has been a member.
    private(set) var unlistedError: ZooKeeperError?
    /// The events to log at startup.
    private(set) var notices: [ServerEvent] = []
    private let secrets: [String]
    private let options: EmbeddedEnsembleOptions

    init(
        members entries: [String], dataDirectory: String, secret: String?, options: EmbeddedEnsembleOptions,
        hostName: String
    ) throws(ZooKeeperError) {
        guard !dataDirectory.isEmpty else { throw .invalid("the name of the data directory is empty") }
        let list = try Self.memberList(entries, for: options.role)
        secrets = try Self.secrets(secret, alternate: options.alternateSecret)
        if secrets.isEmpty { try Self.requireLoopback(list.members.map(\.host)) }
        (self.dataDirectory, self.options) = (dataDirectory, options)
        connectString = list.connectString
        client = options.client
        if let secret = secrets.first { client.credentials.append(.sasl(user: Self.superUser, password: secret)) }

        var own: Member?
        switch try list.place(for: options.role, hostName: hostName) {
        case .member(let member): own = member
        case .client: break
        case .unlisted(let error): unlistedError = error
        }
        let members = DesiredMembers(list.members.map(\.entry), own: own?.entry)
        desired = options.role == .standalone ? nil : members
        guard case .server(let member, let roster) = MemberRoster.start(members, stored: nil) else { return }
        var warnings: [String]
        (server, warnings) = try parse(member, in: roster)
        if list.members.count.isMultiple(of: 2) { warnings.append(Self.quorumWarning(count: list.members.count)) }
        notices = warnings.map { ServerEvent(.warning, $0) }
    }

    var logDirectory: String {
        let setting = options.serverSettings.first { ServerConfiguration.plainKey($0.key) == "dataLogDir" }?.value
        return server?.logDirectory ?? setting.flatMap { $0.isEmpty ? nil : $0 } ?? dataDirectory
    }

    /// Returns the configuration of the local server under the roster in its data directory.
    func configuration(of member: EnsembleMember, in roster: MemberRoster) throws(ZooKeeperError) -> ServerConfiguration
    {
        try parse(member, in: roster).configuration
    }

    private func parse(_ member: EnsembleMember, in roster: MemberRoster) throws(ZooKeeperError)
        -> (configuration: ServerConfiguration, warnings: [String])
    {
        var settings = try Self.settings(for: Member(member.entry), options)
        if desired != nil {
            // The parser needs a list that names this server. The roster's list replaces it afterwards.
            for peer in roster.list.members.filter({ $0.id != member.id }) + [member] {
                let entry = peer.entry
                settings["server.\(peer.id)"] = "\(HostText.joined(entry.host, entry.port + 1)):\(entry.port + 2)"
            }
        }
        var (server, warnings) = try ServerConfiguration.parse(
            settings: settings, origin: "serverSettings", dataDirectory: dataDirectory, id: member.id)
        if let desired { server.embed(member, in: roster, desiring: desired) }
        guard client.tls == nil || server.servesClientTLS else {
            throw .invalid("the client uses TLS, so serverSettings needs ssl.keyStore.location")
        }
        if secrets.isEmpty {
            try Self.requireLoopback(server.listeningHosts)
        } else {
            server.requireLogins(superUser: Self.superUser, passwords: secrets)
        }
        return (server, warnings)
    }

    private static func memberList(
        _ entries: [String], for role: EmbeddedEnsembleOptions.Role
    ) throws(ZooKeeperError) -> MemberList {
        if role == .standalone {
            guard entries.count <= 1 else { throw .invalid("a standalone replica cannot have several members") }
            return try MemberList(entries.isEmpty ? [ServerConfiguration.loopback] : entries)
        }
        let list = try MemberList(entries)
        guard entries.count >= (role == .client ? 1 : 2) else {
            throw .invalid(
                "the member list \(entries.isEmpty ? "is empty" : "has only one entry"); list three or five members, "
                    + "or set the option role to .standalone for development")
        }
        return list
    }

    /// Returns the secrets that this replica accepts, starting with the one that it presents.
    private static func secrets(_ secret: String?, alternate: String?) throws(ZooKeeperError) -> [String] {
        guard secret != nil || alternate == nil else { throw .invalid("alternateSecret is set, but the secret is not") }
        var secrets: [String] = []
        for case (let name, var text?) in [("the secret", secret), ("alternateSecret", alternate)] {
            // A secret from a file usually ends in a newline, which a shell removes before the tool sees the secret.
            while text.last?.isWhitespace == true { text.removeLast() }
            guard text.count >= shortestSecret else {
                throw .invalid("\(name) needs at least \(shortestSecret) characters; openssl rand -hex 32 makes one")
            }
            secrets.append(text)
        }
        return secrets
    }

    private static func requireLoopback(_ hosts: [String]) throws(ZooKeeperError) {
        guard let host = hosts.first(where: { !Member.isLoopback($0) }) else { return }
        throw .invalid("a secret is required, because other machines can reach \(host)")
    }

    /// Returns the configuration keys of the local server, apart from its list of servers.
    private static func settings(
        for member: Member, _ options: EmbeddedEnsembleOptions
    ) throws(ZooKeeperError) -> [String: String] {
        var settings = defaultSettings
        // A host name may not resolve yet, or may resolve to a loopback address on its own machine.
        let listensEverywhere = !member.isIPAddress && !member.isLoopback
        settings["clientPortAddress"] = listensEverywhere ? "0.0.0.0" : member.host
        settings["quorumListenOnAllIPs"] = "\(listensEverywhere)"
        for (name, value) in options.serverSettings.sorted(by: <) {
            let key = ServerConfiguration.plainKey(name)
            guard !reservedKeys.contains(where: { $0.hasSuffix(".") ? key.hasPrefix($0) : key == $0 }) else {
                throw .invalid("serverSettings cannot set \(name), because the other arguments determine it")
            }
            settings[key] = value
        }
        let speaksOnlyTLS = options.client.tls != nil && settings["client.portUnification"] != "true"
        guard settings.updateValue("\(member.port)", forKey: speaksOnlyTLS ? "secureClientPort" : "clientPort") == nil
        else {
            throw .invalid("serverSettings cannot set secureClientPort, because the client uses TLS at \(member)")
        }
        return settings
    }

    private static func quorumWarning(count: Int) -> String {
        "a quorum is a majority, so \(count / 2 + 1) of the \(count) members must be running; list an odd number"
    }
}
