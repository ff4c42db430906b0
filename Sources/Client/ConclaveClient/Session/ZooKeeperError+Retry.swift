import ConclaveCore

/// Classifies errors by whether a retry after an outage can succeed.
extension ZooKeeperError.Code {
    /// Whether the connection caused the error or left the outcome unknown. After reconnecting, the caller can retry or
    /// look up the outcome.
    package var isWorthReconnecting: Bool {
        self == .connectionLoss || self == .operationTimeout || self == .requestTimeout || self == .sessionMoved
            || self == .notReadOnly
    }

    /// Whether the session has expired or could not be established, so that a new session may succeed.
    package var isWorthNewSession: Bool { self == .sessionExpired || self == .unreachable }

    /// Whether a retry may succeed on a new connection or in a new session.
    package var isOutage: Bool { isWorthReconnecting || isWorthNewSession }
}
