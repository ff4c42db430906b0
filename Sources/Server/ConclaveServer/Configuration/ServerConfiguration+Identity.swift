import ConclaveConsensus
import ConclaveCore

extension ServerConfiguration {
    /// Settles which member of its ensemble a server is, and with that where its clients connect.
    ///
    /// Nothing happens to a server that stands alone, or the second time.
    /// - Returns: sentences about what is odd but can be used.
    /// - Throws: `.badConfiguration` if there is no such member, or its line contradicts the rest.
    package mutating func identify(as id: ServerID) throws(ZooKeeperError) -> [String] {
        guard var settings = ensemble, settings.settledID != id else { return [] }
        guard let member = settings.configuration.member(id) else {
            let listed = settings.configuration.members.map(\.id.description).joined(separator: ", ")
            throw Self.bad("this is server \(id), but only these are listed: \(listed)")
        }
        // Session ids carry the lowest byte; 255 there would make them look like nodes with a time to live.
        if extendedTypesEnabled, id.rawValue > 254 || id.rawValue & 0xFF == 0xFF {
            throw Self.bad("extendedTypesEnabled=true: the id of a server must not exceed 254, this one is \(id)")
        }
        (settings.myID, settings.settledID) = (id, id)
        var warnings: [String] = []
        if let expected = settings.expectedRole, expected != member.role {
            let text = "peerType=\(expected.rawValue), but server.\(id) is listed as \(member.role.rawValue)"
            warnings.append("\(settings.place(of: "peerType"))\(text), which counts")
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
            // All of the machine's addresses include the listed one.
            // Another one may be another name of the same.
            if settings.isChosen.clientAddress, !HostText.isWildcard(clientAddress), clientAddress != host {
                warnings.append("\(line)the client address \(host) counts, not clientPortAddress=\(clientAddress)")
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

    /// Where a line `server.N` has this server serve clients without TLS; `nil` if it says nothing, or nothing that counts.
    private func plainAddress(listedFor member: EnsembleMember) -> (host: String, port: Int)? {
        guard let host = member.clientHost, let port = member.clientPort, !security.ignoresListedPort,
            !host.contains(";")
        else { return nil }
        // Two addresses can have the same port.
        let isElsewhere = security.secureAddress.map {
            $0 != host && !HostText.isWildcard($0) && !HostText.isWildcard(host)
        }
        return port == security.securePort && isElsewhere != true ? nil : (host, port)
    }

    /// What a reconfiguration is to do to this server's file, given its new line.
    ///
    /// Whoever may reconfigure must not open a server that has TLS to clients without it, nor move its plain port.
    func clientLines(after member: EnsembleMember?) -> StaticFile.ClientLines {
        guard let (host, port) = member.flatMap(plainAddress) else { return .kept }
        guard hasSecurePort else { return .dropped }
        if hasPlainPort, port == clientPort, host == clientAddress || HostText.isWildcard(clientAddress) {
            return .kept
        }
        // What the line said at the start has to go into the file.
        return .pinned(ensemble?.me.flatMap(plainAddress))
    }

    /// A warning if this server has TLS, and its new line says something else about the plain port than what is so.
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

    /// What to say of an address for clients that no other machine reaches; the end of that warning.
    package static func onlyLocal(_ address: String) -> String {
        "clients of other machines cannot connect to \(address); clientPortAddress=0.0.0.0 lets them"
    }
}
