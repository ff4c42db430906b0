/// Something that has happened to a client's session or its connection, for logs and metrics.
public struct ClientEvent: Hashable, Sendable {
    /// What has happened. An open set: later releases may tell of more.
    public struct Kind: RawRepresentable, Hashable, Sendable {
        /// A name for metrics.
        public let rawValue: String

        /// Takes the name.
        public init(rawValue: String) { self.rawValue = rawValue }
    }

    /// What has happened.
    public let kind: Kind
    /// The server concerned, as `host:port` of the connect string.
    public let server: String?
    /// The session, once there is one.
    public let session: SessionID?
    /// Why it has happened: a sentence for people, on one line.
    public let reason: String?

    /// Makes an event. Control characters in its texts are replaced.
    public init(_ kind: Kind, server: String? = nil, session: SessionID? = nil, reason: String? = nil) {
        self.kind = kind
        self.server = server?.visible()
        self.session = session
        self.reason = reason?.visible()
    }
}

extension ClientEvent.Kind {
    /// The client tries a server.
    public static let connecting = Self(rawValue: "connecting")
    /// That server could not be reached or gave no session; the client goes on looking.
    public static let attemptFailed = Self(rawValue: "attemptFailed")
    /// The session has begun.
    public static let connected = Self(rawValue: "connected")
    /// The session goes on with another connection.
    public static let reconnected = Self(rawValue: "reconnected")
    /// Connected to a server that has lost its quorum.
    public static let readOnly = Self(rawValue: "readOnly")
    /// The connection is gone; the client looks for another one.
    public static let connectionLost = Self(rawValue: "connectionLost")
    /// No answer came for so long that the session may have ended: whatever it holds counts as lost.
    public static let holdLapsed = Self(rawValue: "holdLapsed")
    /// The session lives after all and can hold something again.
    public static let holdRestored = Self(rawValue: "holdRestored")
    /// The session has expired. Nothing follows.
    public static let expired = Self(rawValue: "expired")
    /// The client was closed. Nothing follows.
    public static let closed = Self(rawValue: "closed")
    /// The server has refused the credentials. Nothing follows.
    public static let authenticationFailed = Self(rawValue: "authenticationFailed")
    /// No server has given a session in time. Nothing follows.
    public static let unreachable = Self(rawValue: "unreachable")
}

extension ClientEvent {
    /// How much it matters.
    public var level: EventLevel {
        switch kind {
        case .connecting: .debug
        case .connectionLost, .readOnly, .holdLapsed: .warning
        case .expired, .authenticationFailed, .unreachable: .error
        default: .info
        }
    }
}

extension ClientEvent: CustomStringConvertible {
    /// A sentence on one line.
    public var description: String {
        let server = server ?? "a server"
        let session = session.map { "session \($0)" } ?? "the session"
        let sentence =
            switch kind {
            case .connecting: "connecting to \(server)"
            case .attemptFailed: "could not establish a session with \(server)"
            case .connected: "connected to \(server), \(session)"
            case .reconnected: "connected to \(server) again, \(session)"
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
