import ConclaveCore
import ConclaveIdentity
import ConclaveWire

/// What a session is asked to be.
package struct SessionOptions: Sendable {
    /// What is asked for; the server sets the final value.
    package var timeoutMilliseconds: Int32 = 10_000
    /// How long the first session may take.
    package var connectTimeoutMilliseconds: Int64 = 15_000
    /// After so long without an answer a request fails and the connection is given up. `nil`: the session's own rules
    /// suffice.
    package var requestTimeoutMilliseconds: Int64?
    /// Whether to accept a read-only server.
    package var allowsReadOnly = false
    /// See ``HoldWindow``. `nil`: its default.
    package var holdMarginMilliseconds: Int64?
    /// The longest request that is sent.
    package var maximumFrameBytes = Limits.clientRequest.value
    /// The longest answer that is taken; its bytes cost memory when they arrive, not before. At least four times the longest
    /// request: then no answer to a write is ever too long, and one that is leaves nothing in doubt.
    package var maximumAnswerBytes = Limits.clientAnswer.value
    /// Requests on their way and waiting together.
    package var maximumPendingRequests = Limits.clientRequests.value
    /// Bytes waiting to be sent.
    package var maximumPendingBytes = Limits.clientOutput.value
    package var credentials: [SessionCredential] = []
    /// Proven by SASL on every connection, with nonces that are made of the random bytes of `loginSecret`.
    package var login: Login?
    package var loginSecret: [UInt8] = []
    /// Whether it logs in by Kerberos instead.
    package var usesKerberos = false
    /// A session to go on with.
    package var resumed: SessionIdentity?
    /// Whether somebody asks for ``SessionMachine/takeEvents(now:)``.
    package var tellsEvents = false
    /// Whether to ping after a tenth of the timeout instead of about a quarter. The tool's jobs are stopped well before
    /// the hold window closes, and a more recent proof gives that time back to a slow failover.
    package var pingsOften = false

    package init() {}
}

/// Something that a connection proves itself with.
package struct SessionCredential: Hashable, Sendable {
    package let scheme: String
    package let secret: [UInt8]

    package init(scheme: String, secret: [UInt8]) {
        self.scheme = scheme
        self.secret = secret
    }

    /// The most credentials that one session may have.
    package static let limit = Limits.credentials.value

    /// The length of the request that proves it: header, type, and two texts with their lengths.
    package var frameBytes: Int { 8 + 4 + 4 + scheme.utf8.count + 4 + secret.count }
}

/// What proves that a session is one's own.
package struct SessionIdentity: Hashable, Sendable {
    package var session: SessionID
    /// 16 bytes.
    package var password: [UInt8]

    package init(session: SessionID, password: [UInt8]) {
        self.session = session
        self.password = password
    }

    package static let none = SessionIdentity(
        session: .none, password: [UInt8](repeating: 0, count: ConnectResponse.passwordBytes))
}
