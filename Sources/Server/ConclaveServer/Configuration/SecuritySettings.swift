import ConclaveIdentity
import ConclaveReplica
import ConclaveSystem
import ConclaveTree

/// The settings for TLS, SASL and the audit log. ``ConfigurationKey`` maps the file's keys to these properties.
struct SecuritySettings: Sendable {
    var securePort: Int?
    var secureAddress: String?
    /// False if the file names a secure port and no other.
    var hasPlainPort = true
    var unifiesClientPort = false
    var clientKeys = TLSKeys(prefix: "ssl.")
    var quorumKeys = TLSKeys(prefix: "ssl.quorum.")
    var reloadMilliseconds = 10_000
    var certificateProvider: String?
    var superSubject: String?
    /// The kind of subject alternative name that identifies a client, or `nil` to use the certificate's subject.
    var identityName: AlternativeName.Kind?
    /// Whether the client address in this server's `server.N` line is ignored.
    var ignoresListedPort = false

    var loginFile: String?
    /// The `-D` Java options, which are used to expand `${NAME}` in the login file.
    var javaProperties: [String: String] = [:]
    var usersFile: String?
    /// Client logins that an embedding application has supplied in memory, in addition to those in files.
    var logins: [Login] = []
    var loginSection: String?
    var superPassword: String?
    var superUsers: [String] = []
    var keepsFailedClients = false
    var principals = PrincipalSettings()

    /// The authentication schemes that `authProvider.N` lines enable.
    var schemes: [Scheme] = []
    var requiresSASL = false
    var enforces = false
    var enforcedSchemes: String?
    var openNodes = AccessOptions.OpenNodes.allow
    /// Who may list sessions, clients and settings, or reset statistics. If `nil`, the server's own machine, the
    /// members and logged-in callers may. The whitelisted four-letter words are then open to everybody, unless
    /// authentication is enforced.
    var restrictsWordsToLoopback: Bool?
    var audits = false
    var auditFile: String?

    var servesTLS: Bool { securePort != nil || unifiesClientPort }

    var requiredSchemes: [Scheme] {
        if requiresSASL { return [.sasl] }
        guard enforces else { return [] }
        return TLSKeys.list(enforcedSchemes).map(Scheme.init(rawValue:))
    }

    /// Whether the sensitive four-letter words are only for trusted callers. By default the whitelist alone decides,
    /// because the operator has had to name each of these words there.
    var restrictsWords: Bool { restrictsWordsToLoopback ?? !requiredSchemes.isEmpty }

    /// Returns whether a caller may list sessions, clients and settings, and reset statistics.
    ///
    /// - Parameter isMember: tests whether an address belongs to a member of the ensemble.
    func trusts(_ peer: SocketAddress?, isLoggedIn: Bool, isMember: (SocketAddress) -> Bool) -> Bool {
        if peer?.isLoopback == true { return true }
        if let restrictsWordsToLoopback { return !restrictsWordsToLoopback }
        return isLoggedIn || peer.map(isMember) == true
    }
}

/// The settings that turn a Kerberos principal into the name that ACLs use.
struct PrincipalSettings: Sendable {
    var rules: String?
    var removesHost = false
    var removesRealm = false
}

/// The TLS and SASL settings for connections between the servers of an ensemble.
struct PeerSecuritySettings: Sendable {
    var dialsWithTLS = false
    var unifiesPorts = false
    var offersLogin = false
    var logsIn = false
    var requiresLogin = false
    var serverSection: String?
    var learnerSection: String?
    /// Logins that an embedding application has supplied in memory, in place of the login file's sections for servers.
    /// This server accepts all of them, and presents the first.
    var logins: [Login] = []
    /// Whether servers without a `server.N` line are refused. If `nil`, ``ServerSecurity`` decides by what clients and
    /// servers have to prove.
    var refusesUnlisted: Bool?

    var servesTLS: Bool { dialsWithTLS || unifiesPorts }
}

extension ServerConfiguration {
    /// Whether ``clientPort`` is opened.
    package var hasPlainPort: Bool { ensemble?.servesClients ?? security.hasPlainPort }
    package var hasSecurePort: Bool { security.securePort != nil }

    var secureAddress: String { security.secureAddress ?? clientAddress }

    /// Where clients connect with TLS only; `nil` without such a port.
    package var secureEndpoint: (host: String, port: Int)? { security.securePort.map { (secureAddress, $0) } }

    /// The address on which ``ZooKeeperServer/port`` listens.
    var mainAddress: String { hasPlainPort || !hasSecurePort ? clientAddress : secureAddress }
}

/// An error about an invalid or missing configuration key.
struct KeyProblem: Error, CustomStringConvertible {
    let key: String
    let description: String

    init(_ key: String, _ sentence: String) {
        self.key = key
        description = "\(key): \(sentence)"
    }
}
