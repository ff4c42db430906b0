public import ConclaveCore
import ConclaveStorage

/// An event on a server, for logs and metrics.
///
/// It contains paths of files, zxids, session ids and addresses, never the data of nodes or credentials.
public struct ServerEvent: Hashable, Sendable {
    /// The kind of a server event. Later releases may add more kinds.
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
    /// The severity of the event.
    public let level: EventLevel
    /// A human-readable message on one line.
    public let message: String
    /// The duration of the operation, for ``Kind/snapshotWritten`` and ``Kind/diskSlow``.
    public let duration: Duration?
    /// The server's id in its ensemble, or `nil` for a standalone server.
    public let server: ServerID?

    /// Makes an event. Control characters in the message are replaced.
    package init(
        _ level: EventLevel, _ message: String, _ kind: Kind = .other, duration: Duration? = nil,
        server: ServerID? = nil
    ) {
        self.kind = kind
        self.level = level
        self.message = message.visible()
        self.duration = duration
        self.server = server
    }

    /// Returns a copy of the event that is attributed to the given server.
    package func from(_ server: ServerID?) -> ServerEvent {
        ServerEvent(level, message, kind, duration: duration, server: server)
    }
}

extension ServerEvent.Kind {
    /// The server has no leader and is taking part in an election.
    public static let looking = Self(rawValue: "looking")
    /// The server leads its ensemble and serves clients.
    public static let leading = Self(rawValue: "leading")
    /// The server follows a leader and serves clients.
    public static let following = Self(rawValue: "following")
    /// The server has stopped leading or following. The message gives the reason.
    public static let roleLost = Self(rawValue: "roleLost")
    /// The server has started to serve clients, in any role.
    public static let serving = Self(rawValue: "serving")
    /// The server has been stopped. This is the last event.
    public static let stopped = Self(rawValue: "stopped")
    /// The server has stopped because of a disk failure. This is the last event, except in an embedded ensemble, which
    /// starts the server again.
    public static let failed = Self(rawValue: "failed")
    /// The server's files are corrupt or missing. It does not vote until it has restored its data from the other
    /// servers.
    public static let healing = Self(rawValue: "healing")
    /// The server has restored its data and votes again.
    public static let healed = Self(rawValue: "healed")
    /// The server cannot restore its data from the other servers. The message tells the operator what to do, and is
    /// repeated every minute.
    public static let cannotHeal = Self(rawValue: "cannotHeal")
    /// A snapshot has been written to disk.
    public static let snapshotWritten = Self(rawValue: "snapshotWritten")
    /// A sync of the transaction log took longer than it should.
    public static let diskSlow = Self(rawValue: "diskSlow")
    /// Clients were turned away because of a limit.
    public static let clientsRefused = Self(rawValue: "clientsRefused")
    /// A request was refused because it is too long.
    public static let requestRefused = Self(rawValue: "requestRefused")
    /// A session has expired.
    public static let sessionExpired = Self(rawValue: "sessionExpired")
    /// A TLS handshake or a login has failed, or an unauthenticated peer was rejected.
    public static let authenticationFailed = Self(rawValue: "authenticationFailed")
    /// The files with keys and certificates have changed, and new connections use them.
    public static let certificateReloaded = Self(rawValue: "certificateReloaded")
    /// One of this server's certificates has expired or will expire within 14 days.
    public static let certificateEnding = Self(rawValue: "certificateEnding")
    /// A client has sent an ACL that grants everyone more than read access, and `conclave.openNodes` is not `allow`.
    public static let nodeOpen = Self(rawValue: "nodeOpen")
    /// Anything else that operators may want to know.
    public static let other = Self(rawValue: "other")
}

extension ServerEvent: CustomStringConvertible {
    /// The message, prefixed with the server's id if the event has one.
    public var description: String { server.map { "server \($0): \(message)" } ?? message }
}
