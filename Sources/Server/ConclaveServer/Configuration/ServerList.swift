import ConclaveConsensus
import ConclaveCore

/// Parses the lines that define an ensemble's members: `server.N`, `group.N` and `weight.N`.
struct ServerList {
    typealias Entry = ConfigurationEntry

    struct Server {
        let entry: Entry
        let member: EnsembleMember
        /// Whether the line gives a host for clients as well as a port.
        let namesClientHost: Bool
    }

    /// The servers in file order. If an id is repeated, the later line wins.
    private(set) var servers: [Server] = []
    private var groups: [(entry: Entry, group: EnsembleConfiguration.Group)] = []
    private var weights: [(entry: Entry, weight: EnsembleConfiguration.Weight)] = []
    var version: Int64 = 0

    static func contains(key: String) -> Bool {
        key.hasPrefix("server.") || key.hasPrefix("group.") || key.hasPrefix("weight.")
    }

    /// The first `group.N` or `weight.N` line, or `nil` if the quorum is not hierarchical.
    var hierarchy: Entry? { groups.first?.entry ?? weights.first?.entry }

    /// Parses a `server.N`, `group.N` or `weight.N` line.
    mutating func take(_ entry: Entry, _ reader: ValueReader) throws(ZooKeeperError) {
        let id = try Self.number(after: ".", entry, reader)
        do throws(EnsembleConfigurationError) {
            if entry.key.hasPrefix("server.") {
                let text = Self.tidied(entry.value)
                let member = try EnsembleMember(id: ServerID(rawValue: id), specification: text)
                servers.removeAll { $0.member.id == member.id }
                let client = text.split(separator: ";", maxSplits: 1).dropFirst().first
                servers.append(
                    Server(entry: entry, member: member, namesClientHost: client?.contains(":") ?? false))
                return
            }
        } catch {
            throw reader.bad(entry, error.message)
        }
        if entry.key.hasPrefix("group.") {
            var members: [ServerID] = []
            for part in entry.value.split(separator: ":", omittingEmptySubsequences: false) {
                guard let member = Int64(part.trimmed) else { throw reader.bad(entry, "must look like 1:2:3") }
                members.append(ServerID(rawValue: member))
            }
            groups.removeAll { $0.group.id == id }
            groups.append((entry, EnsembleConfiguration.Group(id: id, members: members)))
        } else {
            guard let weight = Int64(entry.value), weight >= 0 else {
                throw reader.bad(entry, "must be a whole number, at least 0")
            }
            let server = ServerID(rawValue: id)
            weights.removeAll { $0.weight.server == server }
            weights.append((entry, EnsembleConfiguration.Weight(server: server, weight: weight)))
        }
    }

    /// Throws if a line names a secure port. A list with a version is exempt, because a reconfiguration has stored it,
    /// and the server must be able to start from it.
    func requireNoSecurePorts(_ reader: ValueReader) throws(ZooKeeperError) {
        for server in servers where version == 0 {
            do { try server.member.requireNoSecurePort() } catch { throw reader.bad(server.entry, error.message) }
        }
    }

    func configuration(_ reader: ValueReader) throws(ZooKeeperError) -> EnsembleConfiguration {
        do throws(EnsembleConfigurationError) {
            let configuration = try EnsembleConfiguration(
                members: servers.map(\.member), groups: groups.map(\.group), weights: weights.map(\.weight),
                version: version)
            try configuration.requireWeights()
            return configuration
        } catch {
            throw reader.error(at: hierarchy?.origin ?? servers.first?.entry.origin, error.message)
        }
    }

    /// Removes whitespace and trailing separators from a server line, because Apache's server ignores both.
    private static func tidied(_ text: String) -> String {
        let parts = text.filter { !$0.isWhitespace }.split(separator: ";", omittingEmptySubsequences: false).map {
            part in
            part.split(separator: "|", omittingEmptySubsequences: false).map { $0.without(last: ":") }
                .joined(separator: "|").without(last: "|")
        }
        return parts.joined(separator: ";").without(last: ";")
    }

    private static func number(
        after dot: Character, _ entry: Entry, _ reader: ValueReader
    ) throws(ZooKeeperError) -> Int64 {
        let parts = entry.key.split(separator: dot, maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, let number = Int64(parts[1]) else {
            throw reader.bad(entry, "the part after \"\(parts[0]).\" must be a whole number")
        }
        return number
    }
}

extension StringProtocol {
    fileprivate func without(last separator: Character) -> String {
        var text = String(self)
        while text.last == separator { text.removeLast() }
        return text
    }
}

extension Substring {
    var trimmed: Substring {
        var text = drop { $0.isWhitespace }
        while let last = text.last, last.isWhitespace { text.removeLast() }
        return text
    }
}

/// Warns about a server list that is usable but probably a mistake.
extension ServerList {
    mutating func warn(_ configuration: EnsembleConfiguration, _ reader: inout ValueReader) {
        let origin = servers.first?.entry.origin
        let voters = configuration.voters.count
        if voters <= 2, !configuration.isHierarchical {
            let text = voters == 1 ? "a single voter" : "two voters"
            reader.warn(origin, "\(text): the ensemble stops when a server fails; three voters survive that")
        } else if voters % 2 == 0, !configuration.isHierarchical {
            reader.warn(origin, "\(voters) voters survive as many failures as \(voters - 1) do")
        }
        // Comparing all pairs is affordable, because an ensemble has at most 1,024 members.
        for (number, server) in servers.enumerated() {
            let earlier = servers[..<number]
            let id = server.member.id
            if let other = earlier.first(where: {
                $0.member.addresses.contains(where: server.member.addresses.contains)
            }) {
                reader.warn(server.entry.origin, "server.\(id) has an address of server.\(other.member.id)")
            }
            // A session id begins with the lowest byte of the server id, and Apache's servers fill the rest by counting.
            if let other = earlier.first(where: { $0.member.id.rawValue & 0xFF == id.rawValue & 0xFF }) {
                let text = "the ids \(other.member.id) and \(id) end in the same byte"
                reader.warn(server.entry.origin, text + ": sessions of the two servers can collide")
            }
        }
    }
}
