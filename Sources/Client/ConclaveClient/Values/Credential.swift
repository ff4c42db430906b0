public import ConclaveCore

/// An authentication scheme and the secret that proves an identity in that scheme.
///
/// Its description never shows the secret.
public struct Credential: Hashable, Sendable {
    /// The scheme: `digest`, `sasl`, `kerberos`, or a custom scheme that is configured on the servers.
    public let scheme: String
    /// The scheme-specific secret. For `digest` and `sasl`, it is the UTF-8 encoding of `user:password`.
    public let secret: [UInt8]

    /// Creates a credential from a scheme and a secret.
    public init(scheme: String, secret: [UInt8]) {
        self.scheme = scheme
        self.secret = secret
    }

    /// Returns a `digest` credential for a user name and password.
    public static func digest(user: String, password: String) -> Credential {
        Credential(scheme: "digest", secret: Array((user + ":" + password).utf8))
    }

    /// Returns a SASL (DIGEST-MD5) login for a user that is configured on the servers. The name must not contain a
    /// colon, and the resulting identity is `sasl:user`.
    ///
    /// The password is never sent, and the server must prove that it also knows the password. A client can have only
    /// one SASL login, which must be set in ``ZooKeeperClient/Options/credentials``. If a server rejects the login or
    /// does not support SASL, the session ends with `authenticationFailed`.
    public static func sasl(user: String, password: String) -> Credential {
        Credential(scheme: "sasl", secret: Array((user + ":" + password).utf8))
    }

    /// Returns a SASL (GSSAPI) login that uses a ticket for `service/HOST`, where `HOST` is the name in the connect
    /// string.
    ///
    /// This requires Linux and the MIT Kerberos library, and the rules of ``sasl(user:password:)`` apply. Failing to
    /// obtain a ticket causes `authenticationFailed`. However, if no KDC responds or this credential has already logged
    /// in within this process, the client retries as it does for an unreachable server.
    ///
    /// - Parameters:
    ///   - service: the first component of the servers' principal names.
    ///   - keytab: the path of a keytab. The client logs in as its first principal and renews tickets automatically.
    ///     Pass `nil` to use the tickets from `kinit`.
    public static func kerberos(service: String = "zookeeper", keytab: String? = nil) -> Credential {
        Credential(scheme: "kerberos", secret: Array((service + (keytab.map { ":" + $0 } ?? "")).utf8))
    }

    /// Whether the credential is presented through SASL instead of an auth packet.
    var isLogin: Bool { scheme == "sasl" || scheme == "kerberos" }
}

extension Credential: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    /// A description that shows the scheme and hides the secret.
    public var description: String { scheme + ":…" }
    /// A description that shows the scheme and hides the secret.
    public var debugDescription: String { description }
    /// A mirror that shows the scheme and hides the secret.
    public var customMirror: Mirror { Mirror(self, children: ["scheme": scheme]) }
}

/// The id and password with which another client can resume a session. Treat the ticket as a secret.
public struct SessionTicket: Hashable, Sendable {
    /// The session's id.
    public let session: SessionID
    /// The 16-byte password that proves ownership of the session.
    public let password: [UInt8]

    /// Creates a ticket from a session id and its password.
    public init(session: SessionID, password: [UInt8]) {
        self.session = session
        self.password = password
    }
}

extension SessionTicket: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    /// A description that shows the session id and hides the password.
    public var description: String { "\(session):…" }
    /// A description that shows the session id and hides the password.
    public var debugDescription: String { description }
    /// A mirror that shows the session id and hides the password.
    public var customMirror: Mirror { Mirror(self, children: ["session": session]) }
}
