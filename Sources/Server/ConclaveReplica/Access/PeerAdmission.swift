import ConclaveConsensus
import ConclaveCore

/// Whether a server that has dialled this one may be who it claims to be.
package struct PeerAdmission: Sendable {
    package var refusesUnlisted = false
    /// Whether its certificate must be for a host that the list has for its id. Where it connects from does not matter.
    package var checksCertificate = false

    package init() {}

    /// - Parameter isCertified: whether its certificate is for a host; `nil` if it has shown none and did not have to.
    /// - Returns: why not; `nil` if it may.
    package func objection(
        to server: ServerID, among members: [EnsembleMember], isCertified: ((String) -> Bool)?
    ) -> String? {
        let listed = members.filter { $0.id == server }
        if listed.isEmpty, refusesUnlisted { return "there is no server.\(server) (conclave.refuseUnlisted)" }
        guard checksCertificate, let isCertified else { return nil }
        let hosts = (listed.isEmpty ? members : listed).flatMap(\.addresses).map(\.host)
        if hosts.contains(where: isCertified) { return nil }
        let who = listed.isEmpty ? "server \(server), which is not listed yet, and" : "server \(server), but"
        return "it claims to be \(who) its certificate is not for "
            + Set(hosts).sorted().joined(separator: " or ")
    }
}
