public import ConclaveCore
import ConclaveSession

/// The connection state of a session.
///
/// ```
/// connecting ─► connected ─► suspended ─► reconnected ─► suspended …
///           └─► readOnly ─┘      └─► expired        (closed, authentication failed: from anywhere)
/// ```
public enum SessionState: Hashable, Sendable {
    /// No server has answered yet.
    case connecting
    /// The session has been established for the first time.
    case connected
    /// The session has been resumed on a new connection, with its nodes and watches intact. Persistent watches may have
    /// missed changes.
    case reconnected
    /// The client is connected to a server that has lost its quorum. Only reads work, and they may be stale.
    case readOnly
    /// The connection is lost and the client is reconnecting. The session may or may not be alive.
    case suspended
    /// The session has expired. Either a server reported this, or no server was reachable for longer than the session
    /// timeout.
    case expired
    /// The client was closed.
    case closed
    /// The server refused the credentials.
    case authenticationFailed

    /// Whether no other state can follow.
    public var isOver: Bool {
        switch self {
        case .expired, .closed, .authenticationFailed: true
        case .connecting, .connected, .reconnected, .readOnly, .suspended: false
        }
    }

    init(_ status: SessionStatus) {
        switch status {
        case .connecting: self = .connecting
        case .connected: self = .connected
        case .reconnected: self = .reconnected
        case .readOnly: self = .readOnly
        case .suspended: self = .suspended
        case .over(let end):
            switch end.cause {
            case .closed, .unreachable: self = .closed
            case .expired: self = .expired
            case .authenticationFailed: self = .authenticationFailed
            }
        }
    }
}

extension ZooKeeperClient {
    /// The reason why the client can no longer rely on its session; see ``ZooKeeperClient/holdEnd()``.
    public enum HoldEnd: Sendable, Equatable {
        /// No reply has arrived for so long that the session may have expired. The session may still recover.
        case lapsed
        /// The session is over.
        case sessionOver(ZooKeeperError)
    }
}

/// The sequence behind ``ZooKeeperClient/states``. Each iterator observes the session from its own creation on.
struct SessionStates: AsyncSequence, Sendable {
    let driver: SessionDriver

    func makeAsyncIterator() -> AsyncStream<SessionState>.Iterator { driver.observeStates().makeAsyncIterator() }
}
