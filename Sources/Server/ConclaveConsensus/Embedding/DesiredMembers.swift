import ConclaveCore
import ConclaveStorage

/// The members that the application has passed to one replica of an embedded ensemble.
///
/// An *entry* is a member's host with its port for clients. The next two ports are its quorum port and its election
/// port. The entries take effect only when the ensemble has committed them; see ``MemberSurvey``.
package struct DesiredMembers: Equatable, Sendable {
    /// Servers log in under a name that contains their first list, and a SASL token has room for this many host names.
    package static let limit = 7

    /// The entries, sorted by host and port.
    package let entries: [PeerAddress]
    /// The entry of this replica, or `nil` if it is meant to run no server.
    package let own: PeerAddress?

    package init(_ entries: [PeerAddress], own: PeerAddress?) {
        self.entries = entries.sorted { ($0.host, $0.port) < ($1.host, $1.port) }
        self.own = own
    }

    /// The list with which a new ensemble begins. Its ids are the positions of the entries, starting at 1.
    package var firstList: EnsembleConfiguration { EnsembleConfiguration(voters: newcomers(to: .alone)) }

    package func isMet(by list: EnsembleConfiguration) -> Bool { Set(entries) == Set(list.members.map(\.entry)) }

    /// Gives an id that no member has ever had to each entry that `list` lacks. Replicas that have the same list and
    /// the same entries compute the same ids, so a newcomer needs nobody to assign its id.
    package func newcomers(to list: EnsembleConfiguration) -> [EnsembleMember] {
        // A session id begins with the lowest byte of its server's id, so no two members may share that byte. The byte
        // 255 marks TTL nodes.
        var takenBytes = Set(list.members.map { $0.id.rawValue & 0xFF } + [0xFF])
        var id = max(list.members.last?.id.rawValue ?? 0, list.highestRetiredID?.rawValue ?? 0)
        return entries.filter { list.member(at: $0) == nil }.map { entry in
            repeat { id += 1 } while !takenBytes.insert(id & 0xFF).inserted
            return EnsembleMember(id: ServerID(rawValue: id), entry: entry)
        }
    }

    /// Returns the member that this replica is in `list`, or else the newcomer that it would be.
    package func ownMember(in list: EnsembleConfiguration) -> EnsembleMember? {
        own.flatMap { own in list.member(at: own) ?? newcomers(to: list).first { $0.entry == own } }
    }
}

extension EnsembleMember {
    /// Creates a voter of an embedded ensemble.
    package init(id: ServerID, entry: PeerAddress) {
        self.init(
            id: id, addresses: [Address(host: entry.host, quorumPort: entry.port + 1, electionPort: entry.port + 2)],
            clientHost: entry.host, clientPort: entry.port)
    }

    /// The entry by which an application names this member. A member of a configuration always has an address.
    package var entry: PeerAddress { PeerAddress(host: addresses[0].host, port: addresses[0].quorumPort - 1) }
}

extension EnsembleConfiguration {
    /// The highest id in an embedded ensemble's list. It leaves room to count on without an overflow.
    static let highestEmbeddedID = Int64(Int32.max)

    /// Creates a list of voters that have distinct ids.
    init(voters: [EnsembleMember]) {
        do {
            try self.init(members: voters)
        } catch {
            preconditionFailure("the voters \(voters.map(\.id)) are no valid list: \(error)")
        }
    }

    /// Parses the list of an embedded ensemble, which has a few voters with small positive ids.
    init(embedded text: String) throws(EnsembleConfigurationError) {
        try self.init(text: text)
        let ids = members.map(\.id) + [highestRetiredID].compactMap(\.self)
        guard (1...DesiredMembers.limit).contains(members.count), observers.isEmpty, !isHierarchical,
            ids.allSatisfy({ (1...Self.highestEmbeddedID).contains($0.rawValue) })
        else { throw .malformed("an embedded ensemble has 1 to \(DesiredMembers.limit) voters with positive ids") }
    }

    package func member(at entry: PeerAddress) -> EnsembleMember? { members.first { $0.entry == entry } }

    /// The members' entries in the order of their ids, separated by commas.
    package var entryText: String { members.map(\.entry.description).joined(separator: ",") }
}

extension PeerAddress {
    /// Parses an entry of an embedded ensemble, whose next two ports must exist too.
    init?(entry text: Substring) {
        self.init(text)
        let isPlain = host.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F && !",;|=#".utf8.contains($0) }
        guard isPlain, (1...65_533).contains(port) else { return nil }
    }
}
