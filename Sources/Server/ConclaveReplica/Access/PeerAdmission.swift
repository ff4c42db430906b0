import ConclaveConsensus
import ConclaveCore
import ConclaveStorage

/// Decides whether a server that has connected may use the id that it claims.
package struct PeerAdmission: Sendable {
    /// Which servers are admitted although no `server.N` line has their id.
    package enum Unlisted: Sendable {
        case admitted, refused
        /// They are admitted only while the ensemble has one voter. A reconfiguration needs a majority of the new
        /// voters, so such an ensemble can grow only by servers that have connected before they are listed.
        case admittedBySingleVoter
    }

    package var unlisted = Unlisted.admitted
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
        if listed.isEmpty, !admitsUnlisted(among: members) {
            let advice = unlisted == .refused ? "" : "; add it with reconfig"
            return "there is no server.\(server) (conclave.refuseUnlisted)" + advice
        }
        guard checksCertificate, let isCertified else { return nil }
        let hosts = (listed.isEmpty ? members : listed).flatMap(\.addresses).map(\.host)
        if hosts.contains(where: isCertified) { return nil }
        let who = listed.isEmpty ? "server \(server), which is not listed yet, and" : "server \(server), but"
        return "it claims to be \(who) its certificate is not for "
            + Set(hosts).sorted().joined(separator: " or ")
    }

    private func admitsUnlisted(among members: [EnsembleMember]) -> Bool {
        switch unlisted {
        case .admitted: true
        case .refused: false
        case .admittedBySingleVoter: Set(members.filter { $0.role == .participant }.map(\.id)).count == 1
        }
    }
}
