import ConclaveCore
import ConclaveIdentity
import ConclaveTree

/// A server's settings for authenticating clients and for auditing.
package struct AccessOptions: Sendable {
    /// The policy for ACLs that grant everyone more than read permission.
    package enum OpenNodes: String, Sendable { case allow, warn, refuse }

    /// The schemes that ACLs may use in addition to the standard ones.
    package var schemes: [Scheme] = []
    /// A connection must authenticate with one of these schemes. If the list is empty, no authentication is required.
    package var requiredSchemes: [Scheme] = []
    /// The certificate subject of the super user.
    package var superSubject: String?
    /// Whether clients have a port that speaks only TLS.
    package var hasSecurePort = false
    /// The users and passwords that DIGEST-MD5 accepts.
    package var logins: [Login] = []
    /// Whether the driver can verify Kerberos tokens through ``ServerAction/judgeKerberos(_:_:)``.
    package var acceptsKerberos = false
    /// The SASL users that are super users.
    package var superUsers: [String] = []
    /// Whether a client whose login fails goes on without an identity.
    package var keepsFailedClients = false
    /// Random bytes from which SASL challenges and session ids are derived.
    package var secret: [UInt8] = []
    package var openNodes = OpenNodes.allow
    /// Whether the machine produces entries for the audit log in ``ReplicaOutput/audit``.
    package var audits = false

    package init() {}

    /// Whether the identities satisfy ``requiredSchemes``.
    func admits(_ identities: [Identity]) -> Bool {
        requiredSchemes.isEmpty || identities.contains { requiredSchemes.contains(Scheme(rawValue: $0.scheme)) }
    }

    /// Returns the identities that an authenticated id grants on any port, including the super user's if it applies.
    func identities(_ scheme: Scheme, _ id: String) -> [Identity] {
        let supers = scheme == .x509 ? superSubject.map { [$0] } ?? [] : superUsers
        let own = Identity(scheme: scheme.rawValue, id: id)
        guard supers.contains(where: { $0.utf8.elementsEqual(id.utf8) }) else { return [own] }
        return [Identity(scheme: Scheme.superUser.rawValue, id: ""), own]
    }
}
