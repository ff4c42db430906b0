import ConclaveConsensus
import ConclaveCore

/// The id that the environment gives a member of an ensemble.
enum ServerIdentity: Equatable {
    /// `CONCLAVE_MY_ID=3`.
    case number(ServerID)
    /// `CONCLAVE_MY_ID=ordinal` on the host `zk-2`: server 3, with the stem `zk-`.
    case ordinal(ServerID, stem: String)
    /// `ZOO_MY_ID`, if it is set. As in the official image it counts only where there is no file `myid`.
    case image(ServerID?)

    /// `nil` if only the file `myid` counts.
    init?(_ environment: ServerEnvironment, hostName: String, isImage: Bool) throws(ZooKeeperError) {
        let name = ServerEnvironment.idVariable
        switch environment[name] {
        case "ordinal":
            let label = hostName.prefix { $0 != "." }
            guard let dash = label.lastIndex(of: "-"), let ordinal = UInt16(label[dash...].dropFirst()) else {
                throw Self.bad("\(name)=ordinal: the host name \(label) does not end in a number, as conclave-0 does")
            }
            self = .ordinal(ServerID(rawValue: Int64(ordinal) + 1), stem: String(label[...dash]))
        case let text?:
            guard let number = Int64(text) else { throw Self.bad("\(name)=\(text): must be a whole number or ordinal") }
            self = .number(ServerID(rawValue: number))
        case nil:
            guard isImage else { return nil }
            let text = environment["ZOO_MY_ID"]
            if let text, Int64(text) == nil { throw Self.bad("ZOO_MY_ID=\(text): must be a whole number") }
            self = .image(text.flatMap { Int64($0) }.map { ServerID(rawValue: $0) })
        }
    }

    /// The id that counts, given the one in the file at `path`.
    func reconciled(with stored: ServerID?, at path: String, warnings: inout [String]) throws(ZooKeeperError)
        -> ServerID
    {
        switch self {
        case .image(let id):
            if let id, let stored, id != stored {
                warnings.append("ZOO_MY_ID=\(id) has no effect: \(path) says \(stored)")
            }
            return stored ?? id ?? ServerID(rawValue: 1)
        case .number(let id), .ordinal(let id, _):
            guard let stored, stored != id else { return id }
            throw Self.bad(
                "\(ServerEnvironment.idVariable) makes this server \(id), but \(path) says \(stored): "
                    + "this is the volume of another server; mount the right one, or an empty one")
        }
    }

    /// The list that a pod starts with. One that is not listed gets a line like those of the others, and joins without a vote.
    func completing(_ list: EnsembleConfiguration) throws(ZooKeeperError) -> EnsembleConfiguration {
        guard case .ordinal(let id, let stem) = self else { return list }
        func label(_ id: ServerID) -> String { "\(stem)\(id.rawValue &- 1)" }
        func names(_ host: String, _ id: ServerID) -> Bool { host.prefix { $0 != "." } == label(id) }
        let namesakes = list.members.filter { $0.addresses.contains { names($0.host, id) } }
        if let other = namesakes.first, !namesakes.contains(where: { $0.id == id }) {
            throw Self.bad("\(label(id)) is server \(id), its ordinal plus one, but is listed as server.\(other.id)")
        }
        guard list.member(id) == nil else { return list }
        // With an empty volume that voter would begin a second ensemble, beside those that have joined it.
        guard list.voters.count > 1 else { throw Self.unlisted(id) }
        guard
            let model = list.members.last(where: { member in member.addresses.allSatisfy { names($0.host, member.id) } }
            )
        else { return list }
        let renamed = { (host: String) in names(host, model.id) ? label(id) + host.drop { $0 != "." } : host }
        var member = model
        (member.id, member.role, member.clientHost) = (id, .participant, model.clientHost.map(renamed))
        for index in member.addresses.indices { member.addresses[index].host = renamed(model.addresses[index].host) }
        return try list.joined(by: member)
    }

    /// Replicas that each ran standalone would give out the same locks.
    func checkMayStandAlone() throws(ZooKeeperError) {
        if case .ordinal(let id, _) = self, id.rawValue != 1 { throw Self.unlisted(id) }
    }

    private static func unlisted(_ id: ServerID) -> ZooKeeperError {
        bad(
            "this is server \(id), but the configuration is that of a single server: list all servers before you scale up"
        )
    }

    private static func bad(_ sentence: String) -> ZooKeeperError {
        ZooKeeperError(.badConfiguration, message: sentence)
    }
}

extension EnsembleConfiguration {
    /// The list of a server that joins: the present members and itself. It has no version, so nobody else adopts it.
    func joined(by member: EnsembleMember) throws(ZooKeeperError) -> EnsembleConfiguration {
        var member = member
        // A voter would need a group.
        if isHierarchical { member.role = .observer }
        do {
            return try EnsembleConfiguration(members: members + [member], groups: groups, weights: weights)
        } catch {
            throw ZooKeeperError(.badConfiguration, message: "server \(member.id) cannot join: \(error.message)")
        }
    }
}
