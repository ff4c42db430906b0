public import ConclaveCore

/// Something to prove an identity with: a scheme and a secret.
///
/// Its description never shows the secret.
public struct Credential: Hashable, Sendable {
    /// `digest`, `sasl`, `kerberos`, or a scheme that the servers were given.
    public let scheme: String
    /// What the scheme wants; for `digest` and `sasl` the bytes of `user:password`.
    public let secret: [UInt8]

    /// Joins a scheme and a secret.
    public init(scheme: String, secret: [UInt8]) {
        self.scheme = scheme
        self.secret = secret
    }

    /// A user name and a password.
    public static func digest(user: String, password: String) -> Credential {
        Credential(scheme: "digest", secret: Array((user + ":" + password).utf8))
    }

    /// A login by SASL (DIGEST-MD5) as a user whom the servers know; the name has no colon. The identity is `sasl:user`.
    ///
    /// The password is not sent, and the server proves that it knows it too. Only in ``ZooKeeperClient/Options/credentials``,
    /// and only one. If a server refuses it or has no SASL, the session ends with `authenticationFailed`.
    public static func sasl(user: String, password: String) -> Credential {
        Credential(scheme: "sasl", secret: Array((user + ":" + password).utf8))
    }

    /// A login by SASL (GSSAPI) with a ticket for `service/HOST`, where `HOST` is as the connect string has it.
    ///
    /// Needs MIT's Kerberos library, on Linux. The rules of ``sasl(user:password:)`` hold. A missing ticket is
    /// `authenticationFailed`, unless no KDC answers or this credential has logged in before in this process. Then the client tries
    /// again, as it does when no server answers.
    ///
    /// - Parameters:
    ///   - service: the first part of the servers' principals.
    ///   - keytab: the client is its first principal, and renews its tickets itself. `nil` for the tickets of `kinit`.
    public static func kerberos(service: String = "zookeeper", keytab: String? = nil) -> Credential {
        Credential(scheme: "kerberos", secret: Array((service + (keytab.map { ":" + $0 } ?? "")).utf8))
    }

    /// Whether it is proven by SASL, and not by an auth packet.
    var isLogin: Bool { scheme == "sasl" || scheme == "kerberos" }
}

extension Credential: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    /// The scheme; the secret stays one.
    public var description: String { scheme + ":…" }
    /// The scheme; the secret stays one.
    public var debugDescription: String { description }
    /// The scheme; the secret stays one.
    public var customMirror: Mirror { Mirror(self, children: ["scheme": scheme]) }
}

/// What another client needs to go on with a session: give it to nobody else.
public struct SessionTicket: Hashable, Sendable {
    /// The session.
    public let session: SessionID
    /// 16 bytes that prove it is one's own.
    public let password: [UInt8]

    /// Joins a session and its password.
    public init(session: SessionID, password: [UInt8]) {
        self.session = session
        self.password = password
    }
}

extension SessionTicket: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    /// The session; the password stays secret.
    public var description: String { "\(session):…" }
    /// The session; the password stays secret.
    public var debugDescription: String { description }
    /// The session; the password stays secret.
    public var customMirror: Mirror { Mirror(self, children: ["session": session]) }
}
