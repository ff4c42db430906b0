import ConclaveCore
import ConclaveIdentity
import ConclaveWire

/// The settings of a ``SessionMachine``.
package struct SessionOptions: Sendable {
    /// The session timeout to request. The server decides the final value.
    package var timeoutMilliseconds: Int32 = 10_000
    /// How long the client may take to establish its first connection.
    package var connectTimeoutMilliseconds: Int64 = 15_000
    /// How long a request may wait for its reply before it fails and the connection is dropped. With `nil`, only the
    /// limits derived from the session timeout apply.
    package var requestTimeoutMilliseconds: Int64?
    /// Whether to accept a read-only server.
    package var allowsReadOnly = false
    /// The safety margin that ``HoldWindow`` subtracts from the session timeout, or `nil` for the default margin.
    package var holdMarginMilliseconds: Int64?
    /// The maximum size of a request.
    package var maximumFrameBytes = Limits.clientRequest.value
    /// The maximum size of a reply. Memory is allocated only as the bytes arrive. The limit must be at least four times
    /// the maximum request size, so that the reply to a write always fits and an oversized reply never hides a write's
    /// outcome.
    package var maximumAnswerBytes = Limits.clientAnswer.value
    /// The maximum total number of in-flight and queued requests.
    package var maximumPendingRequests = Limits.clientRequests.value
    /// The maximum number of bytes waiting to be sent.
    package var maximumPendingBytes = Limits.clientOutput.value
    package var credentials: [SessionCredential] = []
    /// The user name and password for the SASL login on each connection. Nonces are derived from the random bytes in
    /// `loginSecret`.
    package var login: Login?
    package var loginSecret: [UInt8] = []
    /// Whether the SASL login uses Kerberos instead of a password.
    package var usesKerberos = false
    /// Whether each connection begins with a TLS handshake, which is costly for a server.
    package var usesTLS = false
    /// An existing session to resume instead of creating a new one.
    package var resumed: SessionIdentity?
    /// Whether to record lifecycle events for ``SessionMachine/takeEvents(now:)``.
    package var recordsEvents = false
    /// Whether to ping after a tenth of the session timeout instead of about a quarter. When the command-line tool runs
    /// a program under a lock, it stops the program well before the session can expire, counting from the last answered
    /// ping. With frequent pings, more of that time remains when a failover begins.
    package var pingsOften = false

    package init() {}
}

/// An authentication scheme and secret that the client sends on each connection.
package struct SessionCredential: Hashable, Sendable {
    package let scheme: String
    package let secret: [UInt8]

    package init(scheme: String, secret: [UInt8]) {
        self.scheme = scheme
        self.secret = secret
    }

    /// The most credentials that one session may have.
    package static let limit = Limits.credentials.value

    /// The size of the auth request for this credential: the header, the type, and the length-prefixed scheme and
    /// secret.
    package var frameBytes: Int { 8 + 4 + 4 + scheme.utf8.count + 4 + secret.count }
}

/// The id and password that a client needs to resume a session.
package struct SessionIdentity: Hashable, Sendable {
    package var session: SessionID
    /// The 16-byte session password issued by the server.
    package var password: [UInt8]

    package init(session: SessionID, password: [UInt8]) {
        self.session = session
        self.password = password
    }

    package static let none = SessionIdentity(
        session: .none, password: [UInt8](repeating: 0, count: ConnectResponse.passwordBytes))
}
