import ConclaveConsensus
import ConclaveCore
import ConclaveWire

/// The place of an embedded server in its ensemble, as its roster has decided it.
struct EmbeddedMember: Sendable {
    /// The user names under which embedded servers log in to each other.
    struct LoginNames: Sendable {
        /// The name that does not depend on the members. Polls use it, and every server accepts it.
        let lasting = "member"
        /// The name for votes and replication. Until the first change it contains the list, as in release a745ac62.
        let own: String

        init(_ roster: MemberRoster) {
            own = roster.list.version == 0 && roster.pending == nil ? "member of \(roster.list.entryText)" : "member"
        }
    }

    let desired: DesiredMembers
    let server: EnsembleMember
    var roster: MemberRoster
    /// The server with all addresses on which it listens for other servers.
    let listener: EnsembleMember

    /// - Parameter listensEverywhere: whether the server opens its ports on all addresses of its machine.
    init(_ desired: DesiredMembers, as server: EnsembleMember, _ roster: MemberRoster, listensEverywhere: Bool) {
        (self.desired, self.server, self.roster) = (desired, server, roster)
        var listener = server
        // Until a change of its port is committed, the other members look for this server at the listed ports.
        if let listed = roster.list.member(server.id), listensEverywhere || listed.entry.host == server.entry.host,
            abs(listed.entry.port - server.entry.port) >= 3
        {
            listener.addresses += listed.addresses
        }
        self.listener = listener
    }

    var login: LoginNames { LoginNames(roster) }
}
