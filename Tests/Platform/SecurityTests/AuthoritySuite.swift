import ConclaveIdentity

@testable import ConclaveTLS

/// A suite whose tests issue certificates under a root authority of their own.
protocol AuthoritySuite {
    var root: Authority { get }
}

extension AuthoritySuite {
    var now: CalendarTime { root.now }

    func key(_ name: String, _ use: CertificateDraft.Use, by signer: CertifiedKey?, days: Int = 50) throws
        -> CertifiedKey
    {
        try CertifiedKey(
            .init(name: name, use: use, validity: now.adding(days: -9)...now.adding(days: days)), signedBy: signer)
    }

    func peer(_ change: (inout TLSSettings) -> Void = { _ in }) throws -> TLSSource {
        try root.revoke()
        let context = try root.context(root.issue("own", hosts: ["zk1"])) {
            ($0.uses, $0.hostsExpectedByPeers, $0.requiresCurrentLists) = ([.server, .client], ["zk1"], true)
            change(&$0)
        }
        return try TLSSource(context.settings)
    }
}
