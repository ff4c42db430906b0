import ConclaveCore

/// The rule for what may be retried after an outage.
extension ZooKeeperError.Code {
    /// The outcome is unknown, or the connection was the reason: it can be found out once there is a connection again.
    package var isWorthReconnecting: Bool {
        self == .connectionLoss || self == .operationTimeout || self == .requestTimeout || self == .sessionMoved
            || self == .notReadOnly
    }

    /// The session has expired, or no server gave one: a new session may succeed.
    package var isWorthNewSession: Bool { self == .sessionExpired || self == .unreachable }

    /// A new connection or a new session may succeed.
    package var isOutage: Bool { isWorthReconnecting || isWorthNewSession }
}
