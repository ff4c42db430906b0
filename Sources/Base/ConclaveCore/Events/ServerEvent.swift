/// Something that has happened to a server, for logs and metrics.
///
/// It contains paths of files, zxids, session ids and addresses, never the data of nodes or credentials.
public struct ServerEvent: Hashable, Sendable {
    /// What has happened. An open set: later releases may tell of more.
    public struct Kind: RawRepresentable, Hashable, Sendable {
        /// A name for metrics.
        public let rawValue: String

        /// Takes the name.
        public init(rawValue: String) { self.rawValue = rawValue }
    }

    /// What has happened.
    public let kind: Kind
    /// How much it matters.
    public let level: EventLevel
    /// A sentence for people, on one line.
    public let message: String
    /// How long it took, for ``Kind/snapshotWritten`` and ``Kind/diskSlow``.
    public let duration: Duration?
    /// The server's number in its ensemble; `nil` if it is standalone.
    public let server: ServerID?

    /// Makes an event. Control characters in the message are replaced.
    public init(
        _ level: EventLevel, _ message: String, _ kind: Kind = .other, duration: Duration? = nil,
        server: ServerID? = nil
    ) {
        self.kind = kind
        self.level = level
        self.message = message.visible()
        self.duration = duration
        self.server = server
    }

    /// The same event, of that server.
    package func from(_ server: ServerID?) -> ServerEvent {
        ServerEvent(level, message, kind, duration: duration, server: server)
    }
}

extension ServerEvent.Kind {
    /// The server looks for a leader.
    public static let looking = Self(rawValue: "looking")
    /// The server leads its ensemble and serves clients.
    public static let leading = Self(rawValue: "leading")
    /// The server follows a leader and serves clients.
    public static let following = Self(rawValue: "following")
    /// The server leads or follows no longer; the message has the reason.
    public static let roleLost = Self(rawValue: "roleLost")
    /// The server serves clients from now on, in whatever role.
    public static let serving = Self(rawValue: "serving")
    /// The server has been stopped. Nothing follows.
    public static let stopped = Self(rawValue: "stopped")
    /// The disk has failed, and the server has ended. Nothing follows.
    public static let failed = Self(rawValue: "failed")
    /// The server's files are damaged or gone. It has no vote until the others have brought it up to date.
    public static let healing = Self(rawValue: "healing")
    /// The server has its data back, and votes again.
    public static let healed = Self(rawValue: "healed")
    /// The others cannot heal the server. The message says what to do, and comes again every minute.
    public static let cannotHeal = Self(rawValue: "cannotHeal")
    /// A snapshot is on the disk.
    public static let snapshotWritten = Self(rawValue: "snapshotWritten")
    /// A sync of the transaction log took longer than it should.
    public static let diskSlow = Self(rawValue: "diskSlow")
    /// Clients were turned away because of a limit.
    public static let clientsRefused = Self(rawValue: "clientsRefused")
    /// A request was refused because it is too long.
    public static let requestRefused = Self(rawValue: "requestRefused")
    /// A session has expired.
    public static let sessionExpired = Self(rawValue: "sessionExpired")
    /// A TLS handshake or a login has failed, or somebody without an identity was turned away.
    public static let authenticationFailed = Self(rawValue: "authenticationFailed")
    /// The files with keys and certificates have changed, and new connections use them.
    public static let certificateReloaded = Self(rawValue: "certificateReloaded")
    /// A certificate of this server ends within 14 days, or has ended.
    public static let certificateEnding = Self(rawValue: "certificateEnding")
    /// A client gives everybody more than reading on a node, and `conclave.openNodes` is not `allow`.
    public static let nodeOpen = Self(rawValue: "nodeOpen")
    /// Anything else that operators may want to know.
    public static let other = Self(rawValue: "other")
}

extension ServerEvent: CustomStringConvertible {
    /// The message, with the server's number before it if it has one.
    public var description: String { server.map { "server \($0): \(message)" } ?? message }
}
