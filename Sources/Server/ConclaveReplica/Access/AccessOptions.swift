import ConclaveCore
import ConclaveIdentity
import ConclaveTree

/// How clients prove who they are, and what a server demands and records.
package struct AccessOptions: Sendable {
    /// What becomes of a list that gives everybody more than reading.
    package enum OpenNodes: String, Sendable { case allow, warn, refuse }

    /// Schemes that may stand in lists besides the standard ones.
    package var schemes: [Scheme] = []
    /// A connection needs an identity of one of these; empty for no such rule.
    package var requiredSchemes: [Scheme] = []
    /// The id of the certificate that may do everything.
    package var superSubject: String?
    /// Whether clients have a port that speaks only TLS.
    package var hasSecurePort = false
    /// Who gets in by DIGEST-MD5.
    package var logins: [Login] = []
    /// Whether somebody performs ``ServerAction/judgeKerberos(_:_:)``.
    package var acceptsKerberos = false
    /// Users of SASL who may do everything.
    package var superUsers: [String] = []
    /// Whether a client whose login fails goes on without an identity.
    package var keepsFailedClients = false
    /// Random bytes of which the challenges are made.
    package var secret: [UInt8] = []
    package var openNodes = OpenNodes.allow
    /// Whether somebody writes ``ReplicaOutput/audit``.
    package var audits = false

    package init() {}

    /// Whether one of them is an identity that the server demands, or it demands none.
    func admits(_ identities: [Identity]) -> Bool {
        requiredSchemes.isEmpty || identities.contains { requiredSchemes.contains(Scheme(rawValue: $0.scheme)) }
    }

    /// What a proven id makes of somebody, at any port.
    func identities(_ scheme: Scheme, _ id: String) -> [Identity] {
        let supers = scheme == .x509 ? superSubject.map { [$0] } ?? [] : superUsers
        let own = Identity(scheme: scheme.rawValue, id: id)
        guard supers.contains(where: { $0.utf8.elementsEqual(id.utf8) }) else { return [own] }
        return [Identity(scheme: Scheme.superUser.rawValue, id: ""), own]
    }
}
