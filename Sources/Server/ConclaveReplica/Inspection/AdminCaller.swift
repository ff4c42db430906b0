import ConclaveCore
import ConclaveIdentity
import ConclaveTree

/// A caller on the admin port. Its credentials yield the same identities as on the client port.
package struct AdminCaller: Sendable {
    package let address: String
    package private(set) var identities: [Identity]
    /// Why the caller's certificate was not accepted as an identity.
    package var doubt: String?

    /// - Parameter subject: the id of a verified certificate.
    package init(address: String, subject: String? = nil, _ options: ServerOptions) {
        self.address = address
        identities = [Identity(scheme: Scheme.ip.rawValue, id: address)]
        guard let subject, !subject.isEmpty else { return }
        identities += options.access.identities(.x509, subject)
    }

    package var isSuper: Bool { has(.superUser) }
    /// Whether the caller has an identity besides its IP address.
    package var isSignedIn: Bool { identities.count > 1 }
    /// Whether the server has verified who the caller is. Anybody can invent a `digest` identity, so that scheme counts
    /// only for the super user.
    package var isLoggedIn: Bool { isSuper || has(.x509) || has(.sasl) }

    package func has(_ scheme: Scheme) -> Bool { identities.contains { $0.scheme == scheme.rawValue } }

    /// Whether the caller has authenticated with a required scheme, or no scheme is required.
    package func isAdmitted(_ options: ServerOptions) -> Bool {
        options.access.admits(identities)
    }

    /// Authenticates an Authorization header: `digest USER:PASSWORD`, `sasl USER:PASSWORD`, `x509` or `ip`.
    /// - Throws: the reason for the refusal, which is meant for the log.
    package mutating func prove(_ authorization: String, _ options: ServerOptions) throws(SecurityError) {
        let name = authorization.utf8.prefix { $0 != UInt8(ascii: " ") }
        let credential = Array(authorization.utf8.dropFirst(name.count + 1))
        let scheme = Scheme(rawValue: String(decoding: name, as: UTF8.self))
        let hasName = credential.contains(UInt8(ascii: ":"))
        switch scheme {
        case .ip, .x509: guard has(scheme) else { throw SecurityError("it has no acceptable certificate") }
        case .digest where options.digestAuthentication && hasName:
            identities +=
                AccessControl.authenticate(
                    scheme: scheme.rawValue, credential: credential, algorithm: options.digestAlgorithm,
                    superDigest: options.superDigest, peerAddress: address) ?? []
        case .sasl where hasName:
            let user = credential.prefix { $0 != UInt8(ascii: ":") }
            let (logins, name) = (options.access.logins, String(decoding: user, as: UTF8.self))
            // Compare keyed hashes, so that the duration of the comparison reveals nothing about the password.
            let hash = { (password: [UInt8]) in SHA2.hash256(options.access.secret + password) }
            let given = hash(Array(credential.dropFirst(user.count + 1)))
            guard logins.passwords(of: user).contains(where: { hash(Array(($0 ?? "").utf8)) == given && $0 != nil })
            else { throw SecurityError(logins.reasonToRefuse(name)) }
            identities += options.access.identities(.sasl, name)
        // The error does not quote the header, which may consist of just a secret.
        default:
            throw SecurityError(
                "its Authorization header is not SCHEME USER:PASSWORD, with a scheme that this server accepts")
        }
    }

    /// Returns an audit entry for an operation that this caller has requested.
    package func auditEntry(_ operation: String, _ outcome: AuditEntry.Outcome, session: SessionID? = nil) -> AuditEntry
    {
        var entry = AuditEntry(operation, outcome)
        (entry.identities, entry.session) = (identities, session)
        return entry
    }
}
