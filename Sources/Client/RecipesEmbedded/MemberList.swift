import ConclaveConsensus
import ConclaveCore
import ConclaveSession
import ConclaveSystem
import ConclaveWire

/// The validated members that an application has passed. They are sorted, so that their order does not matter.
struct MemberList {
    /// The part that a replica's role and host name give it in the list.
    enum Place {
        case member(Member)
        case client
        /// The replica matches no entry. That is a mistake, unless the replica is a member that is being removed.
        case unlisted(ZooKeeperError)
    }

    static let limit = DesiredMembers.limit

    let members: [Member]

    init(_ entries: [String]) throws(ZooKeeperError) {
        guard entries.count <= Self.limit else {
            throw .invalid("there are \(entries.count) members, but the limit is \(Self.limit); list three or five")
        }
        members = try entries.map(Member.init).sorted { ($0.host, $0.port) < ($1.host, $1.port) }
        for (first, second) in zip(members, members.dropFirst()) {
            guard first != second else { throw .invalid("the member \(first) is listed twice") }
            guard first.host != second.host || first.electionPort < second.port else {
                throw .invalid("the ports of \(first) and \(second) overlap, because a member also uses the next two")
            }
            guard first.isLoopback == second.isLoopback else {
                throw .invalid("\(first) and \(second) cannot reach each other, because only one is on loopback")
            }
        }
    }

    var connectString: String { members.map(\.description).joined(separator: ",") }

    func place(for role: EmbeddedEnsembleOptions.Role, hostName: String) throws(ZooKeeperError) -> Place {
        switch role {
        case .client:
            return .client
        case .standalone:
            return members.first.map(Place.member) ?? .client
        case .member(let name):
            // A name that is not a valid entry matches no member, and is reported below.
            if let exact = try? Member(name), members.contains(exact) { return .member(exact) }
            if let member = try member(onHost: name) { return .member(member) }
            return .unlisted(.invalid("this replica is told to be \"\(name)\", but the members are \(connectString)"))
        case .automatic:
            if let member = try member(onHost: hostName) { return .member(member) }
            if isNumberedAfterMembers(hostName) { return .client }
            return .unlisted(
                .invalid(
                    "the host name \(hostName) matches none of the members \(connectString); correct the list, or set "
                        + "the option role to .member(name) or .client"))
        }
    }

    /// Returns the only member on a host. The host's name may have more or fewer domain labels than the member's.
    private func member(onHost name: String) throws(ZooKeeperError) -> Member? {
        // The host may be spelt in any way that the list accepts. A name with a port matches only its exact entry.
        let name = Member.host(spelt: name) ?? name.lowercased()
        var matches = members.filter { $0.host == name }
        if matches.isEmpty {
            matches = members.filter {
                !$0.isIPAddress && ($0.host.hasPrefix(name + ".") || name.hasPrefix($0.host + "."))
            }
        }
        guard matches.count <= 1 else {
            throw .invalid(
                "\(name) matches both \(matches[0]) and \(matches[1]); set the option role to .member(entry)")
        }
        return matches.first
    }

    /// Whether the members form a series such as `shop-0` to `shop-2`, and the host comes later in that series. A
    /// misspelt entry breaks the series, so the replica that it was meant for does not become a client.
    private func isNumberedAfterMembers(_ hostName: String) -> Bool {
        guard let host = Self.numbered(hostName.lowercased()) else { return false }
        let numbers = Set(members.compactMap { Self.numbered($0.host) }.filter { $0.stem == host.stem }.map(\.number))
        guard numbers.count == members.count, let lowest = numbers.min(), let highest = numbers.max() else {
            return false
        }
        return highest - lowest == members.count - 1 && host.number > highest
    }

    /// Splits the first label of a host name such as `shop-2.shop` into `shop-` and 2.
    private static func numbered(_ host: String) -> (stem: Substring, number: Int)? {
        let label = host.prefix { $0 != "." }
        guard let last = label.lastIndex(where: { !$0.isNumber }), let number = Int(label[last...].dropFirst()) else {
            return nil
        }
        return (label[...last], number)
    }
}

/// One entry of the member list.
struct Member: Equatable, CustomStringConvertible {
    private static let longestHostBytes = 253

    let host: String
    /// The port for clients. The next two ports are for other servers.
    let port: Int

    init(_ entry: String) throws(ZooKeeperError) {
        // The entry becomes part of a connect string and a `server.N` line, so it must not contain their separators.
        let isPlain = entry.allSatisfy {
            $0.isWhitespace || $0.isASCII && ($0.isLetter || $0.isNumber || ".-_:[]".contains($0))
        }
        // The error below says more than the error about a connect string would.
        guard isPlain, let address = try? ConnectString(entry).hosts.first, address.port <= UInt16.max - 2,
            address.host.utf8.count <= Self.longestHostBytes, SocketAddress(host: address.host, port: 0)?.isAny != true
        else {
            throw .invalid(
                "the member \"\(entry)\" must be the host or host:port of one replica, with a port up to 65533")
        }
        (host, port) = (address.host.lowercased(), Int(address.port))
    }

    init(_ entry: PeerAddress) { (host, port) = (entry.host, entry.port) }

    /// Returns the host in an entry that has no port, without brackets and whitespace and in lower case.
    static func host(spelt name: String) -> String? {
        // Text that is no entry has no host.
        guard let host = (try? Member(name))?.host else { return nil }
        return name.lowercased().filter { !$0.isWhitespace && !"[]".contains($0) } == host ? host : nil
    }

    var entry: PeerAddress { PeerAddress(host: host, port: port) }
    var electionPort: Int { port + 2 }
    var isIPAddress: Bool { SocketAddress(host: host, port: 0) != nil }
    var isLoopback: Bool { Self.isLoopback(host) }
    var description: String { HostText.joined(host, port) }

    static func isLoopback(_ host: String) -> Bool {
        host == "localhost" || SocketAddress(host: host, port: 0)?.isLoopback == true
    }
}

extension ZooKeeperError {
    /// Returns the error for an invalid argument of `withEmbeddedEnsemble`.
    static func invalid(_ reason: String) -> ZooKeeperError {
        ZooKeeperError(.badConfiguration, message: "embedded ensemble: " + reason.visible())
    }
}
