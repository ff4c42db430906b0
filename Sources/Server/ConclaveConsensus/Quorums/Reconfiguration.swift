import ConclaveCore
import ConclaveStorage

/// A client's request to change the members of an ensemble.
///
/// Either ``newMembers`` replaces the whole configuration, with lines separated by commas or newlines. Or, with
/// majority quorums only, the ``leaving`` servers (`3,4`) are removed, and then the ``joining`` servers
/// (`server.5=host:2888:3888;2181,…`) are added or updated.
package struct Reconfiguration: Equatable, Sendable {
    package var joining: String?
    package var leaving: String?
    package var newMembers: String?
    /// The version that the current configuration must have; -1 for any.
    package var expectedVersion: Int64

    package init(
        joining: String? = nil, leaving: String? = nil, newMembers: String? = nil, expectedVersion: Int64 = -1
    ) {
        self.joining = joining
        self.leaving = leaving
        self.newMembers = newMembers
        self.expectedVersion = expectedVersion
    }

    /// The reason why a reconfiguration is rejected.
    package struct Refusal: Error, Equatable, Sendable {
        package let code: ZooKeeperError.Code
        /// A human-readable description of the reason.
        package let message: String
    }

    /// Validates the request and returns the resulting configuration.
    ///
    /// - Parameters:
    ///   - committed: the configuration in force.
    ///   - lastSeen: the newest known configuration, which differs from `committed` during a reconfiguration.
    ///   - zxid: the zxid of the reconfig transaction, which becomes the new version.
    ///   - standaloneEnabled: whether a single voter would run standalone. At least two voters must then remain.
    ///   - needsClientPorts: whether a joining server must name a plaintext client port. An ensemble with TLS needs
    ///     none.
    /// - Throws: `.reconfigurationInProgress`, `.badVersion` or `.badArguments`, checked in this order.
    /// - Source: QuorumProtocol.md, section 11; PrepRequestProcessor.
    package func applied(
        to committed: EnsembleConfiguration, lastSeen: EnsembleConfiguration, at zxid: Zxid, standaloneEnabled: Bool,
        needsClientPorts: Bool = true
    ) throws(Refusal) -> EnsembleConfiguration {
        guard lastSeen.version == committed.version else {
            throw Refusal(code: .reconfigurationInProgress, message: "another reconfiguration is under way")
        }
        guard expectedVersion == -1 || expectedVersion == lastSeen.version else {
            let found = String(UInt64(bitPattern: lastSeen.version), radix: 16)
            let wanted = String(UInt64(bitPattern: expectedVersion), radix: 16)
            throw Refusal(code: .badVersion, message: "the version is \(found), the change is meant for \(wanted)")
        }
        let changed: EnsembleConfiguration
        do throws(EnsembleConfigurationError) {
            if let newMembers {
                changed = try Self.replacing(newMembers)
            } else {
                changed = try incremental(lastSeen, needsClientPorts: needsClientPorts)
            }
            for member in changed.members where lastSeen.member(member.id) != member {
                try member.requireNoSecurePort()
            }
        } catch {
            throw Refusal(code: .badArguments, message: error.description)
        }
        let needed = standaloneEnabled ? 2 : 1
        guard changed.voters.count >= needed else {
            let text = "\(changed.voters.count) voters are left, at least \(needed) are needed"
            throw Refusal(code: .badArguments, message: text)
        }
        // This fails only if groups have no voters or no weight.
        guard changed.isQuorum({ _ in true }) else {
            throw Refusal(code: .badArguments, message: "not even all voters together are a quorum")
        }
        return changed.with(version: zxid.rawValue)
    }

    /// Makes sure that the changed ensemble can go on: that a quorum of it is connected and has caught up.
    ///
    /// - Parameter isSynced: whether a voter of the new configuration is an up-to-date follower. Current observers do
    ///   not count.
    /// - Throws: `.newConfigurationNoQuorum`.
    package static func requireQuorum(
        of changed: EnsembleConfiguration, _ isSynced: (ServerID) -> Bool
    ) throws(Refusal) {
        guard changed.isQuorum(isSynced) else {
            throw Refusal(
                code: .newConfigurationNoQuorum,
                message: "no quorum of the new configuration is connected and has caught up")
        }
    }
}

// MARK: Replacing all members

extension Reconfiguration {
    private static func replacing(_ lines: String) throws(EnsembleConfigurationError) -> EnsembleConfiguration {
        guard lines.utf8.count <= EnsembleConfiguration.maximumTextBytes else { throw tooLong }
        let changed = try EnsembleConfiguration(text: String(lines.map { $0 == "," ? "\n" : $0 }))
        try changed.requireWeights()
        return changed
    }

    private static var tooLong: EnsembleConfigurationError {
        .malformed("a change has at most \(EnsembleConfiguration.maximumTextBytes) bytes")
    }
}

// MARK: Incremental changes

extension Reconfiguration {
    private func incremental(
        _ old: EnsembleConfiguration, needsClientPorts: Bool
    ) throws(EnsembleConfigurationError) -> EnsembleConfiguration {
        guard !old.isHierarchical else {
            throw .malformed("with groups and weights, a change names all members")
        }
        var members = old.members
        for text in try Self.list(leaving) {
            guard let id = Int64(text) else { throw .malformed("\"\(text.prefix(100))\" is not a server id") }
            members.removeAll { $0.id.rawValue == id }
        }
        for text in try Self.list(joining) {
            let member = try Self.joiner(text)
            guard member.clientPort != nil || !needsClientPorts else {
                throw .malformed(
                    "server \(member.id): a server that joins has three ports, the third for clients after a semicolon"
                )
            }
            members.removeAll { $0.id == member.id }
            for other in members {
                if let address = member.sharedAddress(with: other) {
                    throw .malformed("server \(member.id): \(address) belongs to server \(other.id)")
                }
            }
            guard members.count < EnsembleConfiguration.maximumMembers else {
                throw .malformed("an ensemble has at most \(EnsembleConfiguration.maximumMembers) servers")
            }
            members.append(member)
        }
        return try EnsembleConfiguration(members: members)
    }

    /// Splits the text at commas, trims whitespace, and drops empty parts.
    private static func list(_ text: String?) throws(EnsembleConfigurationError) -> [Substring] {
        guard let text else { return [] }
        guard text.utf8.count <= EnsembleConfiguration.maximumTextBytes else { throw tooLong }
        let parts = text.split(separator: ",").map(trimmed).filter { !$0.isEmpty }
        guard parts.count <= EnsembleConfiguration.maximumMembers else {
            throw .malformed("at most \(EnsembleConfiguration.maximumMembers) servers can change at once")
        }
        return parts
    }

    /// Parses `server.N=host:2888:3888[:role][;[host:]2181]`. The part of the key before its last dot is ignored.
    private static func joiner(_ text: Substring) throws(EnsembleConfigurationError) -> EnsembleMember {
        let parts = text.split(separator: "=").map(trimmed).filter { !$0.isEmpty }
        guard parts.count == 2 else {
            throw .malformed("a server that joins looks like server.N=HOST:2888:3888;2181")
        }
        let number = parts[0].split(separator: ".", omittingEmptySubsequences: false).last ?? ""
        guard let id = Int64(number) else { throw .malformed("\"\(number.prefix(100))\" is not a server id") }
        return try EnsembleMember(id: ServerID(rawValue: id), specification: parts[1])
    }

    private static func trimmed(_ text: Substring) -> Substring {
        var text = text.drop { $0.isWhitespace }
        while let last = text.last, last.isWhitespace { text.removeLast() }
        return text
    }
}

extension EnsembleConfiguration {
    /// Checks that every member of a group has a weight, as voters always do. Apache ZooKeeper fails on a configuration
    /// that violates this, so neither files nor reconfigurations may introduce one.
    package func requireWeights() throws(EnsembleConfigurationError) {
        for group in groups {
            for member in group.members where !weights.contains(where: { $0.server == member }) {
                throw .malformed("group.\(group.id) names server \(member), which is not a voter and has no weight")
            }
        }
    }
}

extension EnsembleMember {
    /// Returns a host and port on which both servers would listen, if there is one.
    ///
    /// Hosts are compared as text. Wildcard and loopback addresses are ignored, because they differ on each machine.
    fileprivate func sharedAddress(with other: EnsembleMember) -> String? {
        let taken = other.places
        return places.first { taken.contains($0) }.map { "\($0.host):\($0.port)" }
    }

    private struct Place: Equatable {
        let host: String
        let port: Int
    }

    private var places: [Place] {
        var places: [Place] = []
        for address in addresses {
            places.append(Place(host: address.host, port: address.quorumPort))
            places.append(Place(host: address.host, port: address.electionPort))
        }
        if let clientHost, let clientPort { places.append(Place(host: clientHost, port: clientPort)) }
        return places.filter { place in
            !["0.0.0.0", "::", "::1", "localhost"].contains(place.host) && !place.host.hasPrefix("127.")
        }
    }
}
