import ConclaveClient
import ConclaveCore
import ConclaveServer

/// The client options and the server configuration that follow from the arguments of `withEmbeddedEnsemble`. Making a
/// plan validates the arguments, and performs no I/O.
struct ReplicaPlan: Sendable {
    /// The SASL user of every client that knows the secret. The tool uses the same name as the application, so that
    /// each can read the nodes that the other creates.
    static let superUser = "embedded"
    static let shortestSecret = 16

    /// Earlier releases expire a session up to one tick late, so the tick is short. The limits that are counted in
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
    private(set) var client: ZooKeeperClient.Options
    /// The configuration of the local server, or `nil` if this replica is only a client.
    private(set) var server: ServerConfiguration?
    /// The events to log at startup.
    private(set) var notices: [ServerEvent] = []

    init(
        members entries: [String], dataDirectory: String, secret: String?, options: EmbeddedEnsembleOptions,
        hostName: String
    ) throws(ZooKeeperError) {
        guard !dataDirectory.isEmpty else { throw .invalid("the name of the data directory is empty") }
        let list = try Self.memberList(entries, for: options.role)
        let secrets = try Self.secrets(secret, alternate: options.alternateSecret)
        if secrets.isEmpty { try Self.requireLoopback(list.members.map(\.host)) }
        self.dataDirectory = dataDirectory
        connectString = list.connectString
        client = options.client
        if let secret = secrets.first { client.credentials.append(.sasl(user: Self.superUser, password: secret)) }

        guard let member = try list.localMember(for: options.role, hostName: hostName) else {
            notices = [ServerEvent(.info, "this replica runs no server, and is a client of \(connectString)")]
            return
        }
        var (server, warnings) = try ServerConfiguration.parse(
            settings: Self.settings(for: member, in: list, options), origin: "serverSettings",
            dataDirectory: dataDirectory, id: list.id(of: member))
        server.publishClientPorts { id in list.members[Int(id.rawValue) - 1].port }
        guard client.tls == nil || server.servesClientTLS else {
            throw .invalid("the client uses TLS, so serverSettings needs ssl.keyStore.location")
        }
        if secrets.isEmpty {
            try Self.requireLoopback(server.listeningHosts)
        } else {
            // The list is part of the servers' user name, so servers that disagree about the members refuse each other.
            server.requireLogins(superUser: Self.superUser, peerUser: "member of \(connectString)", passwords: secrets)
        }
        if list.members.count.isMultiple(of: 2) { warnings.append(Self.quorumWarning(count: list.members.count)) }
        self.server = server
        notices = warnings.map { ServerEvent(.warning, $0) }
        notices.append(
            ServerEvent(.info, "this replica is server \(list.id(of: member)), \(member), of \(connectString)"))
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

    /// Returns all configuration keys of the local server.
    private static func settings(
        for member: Member, in list: MemberList, _ options: EmbeddedEnsembleOptions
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
        guard options.role != .standalone else { return settings }
        for peer in list.members {
            settings["server.\(list.id(of: peer))"] =
                "\(HostText.joined(peer.host, peer.quorumPort)):\(peer.electionPort)"
        }
        return settings
    }

    private static func quorumWarning(count: Int) -> String {
        "a quorum is a majority, so \(count / 2 + 1) of the \(count) members must be running; list an odd number"
    }
}
