import ConclaveIdentity
import ConclaveReplica
import ConclaveTree

/// What a configuration file says about TLS, logins and the audit log. ``ConfigurationKey`` has the keys.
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
    /// The alternative name that is a client's identity; `nil` for the subject.
    var identityName: AlternativeName.Kind?
    /// Whether the address for clients in this server's line `server.N` is passed over.
    var ignoresListedPort = false

    var loginFile: String?
    /// Java's properties, for `${NAME}` in the login file.
    var javaProperties: [String: String] = [:]
    var usersFile: String?
    var loginSection: String?
    var superPassword: String?
    var superUsers: [String] = []
    var keepsFailedClients = false
    var principalRules: String?
    var removesHost = false
    var removesRealm = false

    /// Those that lines `authProvider.N` switch on.
    var schemes: [Scheme] = []
    var requiresSASL = false
    var enforces = false
    var enforcedSchemes: String?
    var openNodes = AccessOptions.OpenNodes.allow
    /// `nil` for when authentication is enforced.
    var tellsOnlyLoopback: Bool?
    var audits = false
    var auditFile: String?

    var servesTLS: Bool { securePort != nil || unifiesClientPort }

    var requiredSchemes: [Scheme] {
        if requiresSASL { return [.sasl] }
        guard enforces else { return [] }
        return TLSKeys.list(enforcedSchemes).map(Scheme.init(rawValue:))
    }
}

/// The same for the connections between the servers of an ensemble.
struct PeerSecuritySettings: Sendable {
    var dialsWithTLS = false
    var unifiesPorts = false
    var offersLogin = false
    var logsIn = false
    var requiresLogin = false
    var serverSection: String?
    var learnerSection: String?
    /// `nil` for when servers prove who they are, and their list is fixed.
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

    /// Where clients connect to ``ZooKeeperServer/port``.
    var mainAddress: String { hasPlainPort || !hasSecurePort ? clientAddress : secureAddress }
}

/// What is wrong with a key, or with its absence.
struct KeyProblem: Error, CustomStringConvertible {
    let key: String
    let description: String

    init(_ key: String, _ sentence: String) {
        self.key = key
        description = "\(key): \(sentence)"
    }
}
