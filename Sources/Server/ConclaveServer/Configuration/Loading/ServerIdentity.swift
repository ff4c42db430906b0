import ConclaveConsensus
import ConclaveCore

/// The id that the environment gives a member of an ensemble.
enum ServerIdentity: Equatable {
    /// An explicit id, such as `CONCLAVE_MY_ID=3`.
    case number(ServerID)
    /// An id derived from the host name by `CONCLAVE_MY_ID=ordinal`. The host `zk-2` is server 3 and has the stem
    /// `zk-`.
    case ordinal(ServerID, stem: String)
    /// The value of `ZOO_MY_ID`, if it is set. As in Apache's official image, an existing `myid` file overrides it.
    case image(ServerID?)

    /// Returns `nil` if the environment gives no id, so that the `myid` file alone decides.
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

    /// Returns the id to use, given the id `stored` in the `myid` file at `path`. Throws if that file contradicts
    /// `CONCLAVE_MY_ID`.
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

    /// Returns the server list with which a pod starts. An unlisted pod adds a line for itself, modelled on the other
    /// lines, and joins without a vote.
    func completing(_ list: EnsembleConfiguration) throws(ZooKeeperError) -> EnsembleConfiguration {
        guard case .ordinal(let id, let stem) = self else { return list }
        func label(_ id: ServerID) -> String { "\(stem)\(id.rawValue &- 1)" }
        func names(_ host: String, _ id: ServerID) -> Bool { host.prefix { $0 != "." } == label(id) }
        let namesakes = list.members.filter { $0.addresses.contains { names($0.host, id) } }
        if let other = namesakes.first, !namesakes.contains(where: { $0.id == id }) {
            throw Self.bad("\(label(id)) is server \(id), its ordinal plus one, but is listed as server.\(other.id)")
        }
        guard list.member(id) == nil else { return list }
        // Do not join a single voter. If it lost its volume, it would start a second ensemble beside the servers that
        // joined it.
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

    /// Throws if a pod other than the first is configured as standalone. Several standalone replicas would grant the
    /// same locks.
    func checkMayStandAlone() throws(ZooKeeperError) {
        if case .ordinal(let id, _) = self, id.rawValue != 1 { throw Self.unlisted(id) }
    }

    private static func unlisted(_ id: ServerID) -> ZooKeeperError {
        bad(
            "this is server \(id), but the configuration is for a single server: list all servers before you scale up"
        )
    }

    private static func bad(_ sentence: String) -> ZooKeeperError {
        ZooKeeperError(.badConfiguration, message: sentence)
    }
}

extension EnsembleConfiguration {
    /// Returns the list for a joining server: the current members and `member`. The list has no version, so no other
    /// server adopts it.
    func joined(by member: EnsembleMember) throws(ZooKeeperError) -> EnsembleConfiguration {
        var member = member
        // With hierarchical quorums every voter needs a group, so join as an observer.
        if isHierarchical { member.role = .observer }
        do {
            return try EnsembleConfiguration(members: members + [member], groups: groups, weights: weights)
        } catch {
            throw ZooKeeperError(.badConfiguration, message: "server \(member.id) cannot join: \(error.message)")
        }
    }
}
