import ConclaveConsensus
import ConclaveCore

/// Decides whether a server that has connected may use the id that it claims.
package struct PeerAdmission: Sendable {
    package var refusesUnlisted = false
    /// Whether the peer's certificate must match a host that the configuration lists for its id. Its source address is
    /// ignored.
    package var checksCertificate = false

    package init() {}

    /// - Parameter isCertified: tests whether the peer's certificate is valid for a host; `nil` if no certificate was
    ///   required or shown.
    /// - Returns: the reason to refuse the peer; `nil` if it is admitted.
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
