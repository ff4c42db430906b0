import ConclaveConsensus
import ConclaveCore

extension ServerConfiguration {
    /// Sets this server's id, and takes its client address from the matching `server.N` line.
    ///
    /// Does nothing for a standalone server, or if this id has already been set.
    /// - Returns: warnings about settings that are suspicious but usable.
    /// - Throws: `.badConfiguration` if there is no such member, or its line contradicts other keys.
    package mutating func identify(as id: ServerID) throws(ZooKeeperError) -> [String] {
        guard var settings = ensemble, settings.settledID != id else { return [] }
        guard let member = settings.configuration.member(id) else {
            let listed = settings.configuration.members.map(\.id.description).joined(separator: ", ")
            throw Self.bad("this is server \(id), but only these are listed: \(listed)")
        }
        // Session ids begin with the lowest byte of the server id. The value 255 would make the sessions' ephemeral
        // nodes look like TTL nodes.
        if extendedTypesEnabled, id.rawValue > 254 || id.rawValue & 0xFF == 0xFF {
            throw Self.bad("extendedTypesEnabled=true: the id of a server must not exceed 254, this one is \(id)")
        }
        (settings.myID, settings.settledID) = (id, id)
        var warnings: [String] = []
        if let expected = settings.expectedRole, expected != member.role {
            let text = "peerType=\(expected.rawValue), but server.\(id) is listed as \(member.role.rawValue)"
            warnings.append("\(settings.place(of: "peerType"))\(text), which takes precedence")
        }
        try takeClientAddress(of: member, &settings, &warnings)
        ensemble = settings
        return warnings
    }

    private mutating func takeClientAddress(
        of member: EnsembleMember, _ settings: inout EnsembleSettings, _ warnings: inout [String]
    ) throws(ZooKeeperError) {
        let line = "\(settings.place(of: "server.\(member.id)"))server.\(member.id): "
        if let (host, port) = plainAddress(listedFor: member) {
            if settings.isChosen.clientPort, clientPort != 0, clientPort != port {
                throw Self.bad("\(line)the client port \(port) contradicts clientPort=\(clientPort)")
            }
            // A wildcard `clientPortAddress` includes the listed host. Any other difference is only a warning, because
            // the two names may resolve to the same address.
            if settings.isChosen.clientAddress, !HostText.isWildcard(clientAddress), clientAddress != host {
                warnings.append("\(line)the client address \(host) is used, not clientPortAddress=\(clientAddress)")
            }
            clientPort = port
            clientAddress = host
        } else if !settings.isChosen.clientPort {
            settings.servesClients = false
            if !hasSecurePort { warnings.append("server.\(member.id) has no clientPort: it serves no clients") }
        }
        if let host = member.clientHost, let port = member.clientPort, plainAddress(listedFor: member) == nil {
            if port != security.securePort {
                warnings.append(
                    "\(line)\(host):\(port) is not opened for clients without TLS; the file says where they connect")
            } else if security.secureAddress == nil, !settings.isChosen.clientAddress, !host.contains(";") {
                security.secureAddress = host
            }
        }
        let isLocal = member.addresses.allSatisfy { HostText.isLoopback($0.host) }
        if settings.servesClients || hasSecurePort, security.secureAddress == nil, !isLocal,
            HostText.isLoopback(clientAddress)
        {
            warnings.append(settings.place(of: "clientPort") + Self.onlyLocal(clientAddress))
        }
    }

    /// Returns the plaintext client address in a `server.N` line, or `nil` if the line has none or it is ignored.
    private func plainAddress(listedFor member: EnsembleMember) -> (host: String, port: Int)? {
        guard let host = member.clientHost, let port = member.clientPort, !security.ignoresListedPort,
            !host.contains(";")
        else { return nil }
        // A listed port equal to the secure port means the secure port, unless the two are on different addresses.
        let isElsewhere = security.secureAddress.map {
            $0 != host && !HostText.isWildcard($0) && !HostText.isWildcard(host)
        }
        return port == security.securePort && isElsewhere != true ? nil : (host, port)
    }

    /// Decides how a reconfiguration rewrites the client port keys in this server's file, given its new `server.N`
    /// line.
    ///
    /// On a server with TLS, a client that may reconfigure must not be able to open a plaintext port or to move it.
    func clientLines(after member: EnsembleMember?) -> StaticFile.ClientLines {
        guard let (host, port) = member.flatMap(plainAddress) else { return .kept }
        guard hasSecurePort else { return .dropped }
        if hasPlainPort, port == clientPort, host == clientAddress || HostText.isWildcard(clientAddress) {
            return .kept
        }
        // Keep the plaintext address that the `server.N` line gave at startup by writing it to the main file.
        return .pinned(ensemble?.me.flatMap(plainAddress))
    }

    /// Returns a warning if this server uses TLS and its new `server.N` line disagrees with the plaintext port that is
    /// open.
    func plainPortWarning(after member: EnsembleMember?) -> String? {
        guard let member, hasSecurePort else { return nil }
        if case .pinned = clientLines(after: member) {
            return "the port for clients without TLS in the line server.\(member.id) is not opened "
                + "(conclave.ignoreListedClientPort)"
        }
        guard plainAddress(listedFor: member) == nil, let (_, port) = ensemble?.me.flatMap(plainAddress) else {
            return nil
        }
        return "the line server.\(member.id) has no port for clients without TLS any more; \(port) stays open until "
            + (ensemble?.isChosen.clientPort == true ? "clientPort is removed and " : "") + "this server is restarted"
    }

    private static func bad(_ sentence: String) -> ZooKeeperError {
        ZooKeeperError(.badConfiguration, message: sentence)
    }

    /// Returns the text of the warning that other machines cannot reach the client address.
    package static func onlyLocal(_ address: String) -> String {
        "clients of other machines cannot connect to \(address); clientPortAddress=0.0.0.0 lets them"
    }
}
