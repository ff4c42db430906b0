/// An event about a client's session or connection, for logs and metrics.
public struct ClientEvent: Hashable, Sendable {
    /// The kind of a client event. Later releases may add more kinds.
    public struct Kind: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
        /// The name of the kind, suitable as a metric label.
        public let rawValue: String

        /// Creates a kind from its name.
        public init(rawValue: String) { self.rawValue = rawValue }

        /// The name of the kind.
        public var description: String { rawValue }
    }

    /// The kind of event.
    public let kind: Kind
    /// The server that the event concerns, as its `host:port` in the connect string.
    public let server: String?
    /// The session's id, or `nil` before a session has been established.
    public let session: SessionID?
    /// A human-readable explanation on one line.
    public let reason: String?

    /// Makes an event. Control characters in its texts are replaced.
    package init(_ kind: Kind, server: String? = nil, session: SessionID? = nil, reason: String? = nil) {
        self.kind = kind
        self.server = server?.visible()
        self.session = session
        self.reason = reason?.visible()
    }
}

extension ClientEvent.Kind {
    /// The client is starting an attempt to connect to a server.
    public static let connecting = Self(rawValue: "connecting")
    /// A server was unreachable or did not grant a session. The client keeps trying.
    public static let attemptFailed = Self(rawValue: "attemptFailed")
    /// A server's name cannot be resolved, so the client tries the addresses that the name had before.
    public static let lookupFailed = Self(rawValue: "lookupFailed")
    /// The session has been established for the first time.
    public static let connected = Self(rawValue: "connected")
    /// The session has been resumed on a new connection.
    public static let reconnected = Self(rawValue: "reconnected")
    /// The server has granted another session timeout than the client asked for. The reason names both.
    public static let timeoutChanged = Self(rawValue: "timeoutChanged")
    /// Connected to a server that has lost its quorum.
    public static let readOnly = Self(rawValue: "readOnly")
    /// The connection is lost, and the client is reconnecting.
    public static let connectionLost = Self(rawValue: "connectionLost")
    /// No reply has arrived for so long that the session may have expired. Its locks and leases count as lost.
    public static let holdLapsed = Self(rawValue: "holdLapsed")
    /// After ``holdLapsed``, the session has turned out to be alive and can acquire locks again.
    public static let holdRestored = Self(rawValue: "holdRestored")
    /// The session has expired. This is the last event.
    public static let expired = Self(rawValue: "expired")
    /// The client was closed. This is the last event.
    public static let closed = Self(rawValue: "closed")
    /// The server rejected the credentials. This is the last event.
    public static let authenticationFailed = Self(rawValue: "authenticationFailed")
    /// No server granted a session within the connect timeout. This is the last event.
    public static let unreachable = Self(rawValue: "unreachable")
}

extension ClientEvent {
    /// The suggested log level for the event.
    public var level: EventLevel {
        switch kind {
        case .connecting: .debug
        case .connectionLost, .readOnly, .holdLapsed, .timeoutChanged, .lookupFailed: .warning
        case .expired, .authenticationFailed, .unreachable: .error
        default: .info
        }
    }
}

extension ClientEvent: CustomStringConvertible {
    /// A one-line description for logs.
    public var description: String {
        let server = server ?? "a server"
        let session = session.map { "session \($0)" } ?? "the session"
        let sentence =
            switch kind {
            case .connecting: "connecting to \(server)"
            case .attemptFailed: "could not establish a session with \(server)"
            case .lookupFailed: "using the last known address of \(server), because its name cannot be resolved"
            case .connected: "connected to \(server), \(session)"
            case .reconnected: "connected to \(server) again, \(session)"
            case .timeoutChanged: "\(server) has changed the session timeout"
            case .readOnly: "connected to \(server), which is read-only, \(session)"
            case .connectionLost: "lost the connection to \(server), \(session)"
            case .holdLapsed: "the hold window of \(session) has closed"
            case .holdRestored: "the hold window of \(session) is open again"
            case .expired: "\(session) has expired"
            case .closed: "\(session) was closed"
            case .authenticationFailed: "authentication failed"
            case .unreachable: "no server could be reached in time"
            default: kind.rawValue.visible()
            }
        return reason.map { "\(sentence): \($0)" } ?? sentence
    }
}
