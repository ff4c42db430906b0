import ConclaveCore

/// The connection status of a session.
package enum SessionStatus: Equatable, Sendable {
    /// No server has answered yet.
    case connecting
    /// The session has been established for the first time.
    case connected
    /// The session has been resumed on a new connection.
    case reconnected
    /// The client is connected to a server that has no quorum and serves only reads.
    case readOnly
    /// The connection is lost, but the session may still be alive.
    case suspended
    case over(SessionEnd)
}

/// Why a session is over.
package struct SessionEnd: Error, Equatable, Sendable {
    package enum Cause: Equatable, Sendable {
        case closed
        case expired
        case authenticationFailed
        /// No session could be established within the connect timeout.
        case unreachable
    }

    package let cause: Cause
    /// A human-readable explanation.
    package let reason: String

    package init(_ cause: Cause, reason: String) {
        self.cause = cause
        self.reason = reason
    }

    static let closedByClient = SessionEnd(.closed, reason: "the client is closed")
    static let expiredAtServer = SessionEnd(.expired, reason: "the server says that the session has expired")

    /// The error code with which all later requests fail.
    package var code: ZooKeeperError.Code {
        switch cause {
        case .closed: .closed
        case .expired: .sessionExpired
        case .authenticationFailed: .authenticationFailed
        case .unreachable: .unreachable
        }
    }

    func failure(wasSent: Bool) -> RequestFailure { RequestFailure(code, wasSent: wasSent, reason: reason) }
}
