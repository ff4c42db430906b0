public import ConclaveCore
import ConclaveIdentity
import ConclaveSession
import ConclaveWire

extension ZooKeeperClient {
    /// The settings of a client. The defaults suit a service with a low-latency network to its servers.
    public struct Options: Sendable {
        /// How long the servers keep the session without hearing from the client. They may grant a different value; see
        /// ``ZooKeeperClient/sessionTimeout``. The default is 10 s.
        public var sessionTimeout: Duration
        /// How long ``ZooKeeperClient/connect(to:options:)`` looks for a server, and for how long recipes repeat a
        /// read or a heartbeat whose connection was lost. Default 15 s.
        public var connectTimeout: Duration
        /// The credentials that the client presents on every connection, before any other request.
        public var credentials: [Credential]
        /// The TLS settings for all connections. By default, connections are not encrypted.
        public var tls: TLS?
        /// The access control list for nodes that are created without one. With the default, `nil`, only the creator
        /// has access once the session has an identity from a certificate, ``credentials`` or
        /// ``ZooKeeperClient/authenticate(_:)``. Without an identity, nodes are open to everyone.
        ///
        /// Recipes create their nodes with this list. Clients with different identities that share a recipe need a list
        /// that names all of them, or `.open`.
        public var defaultACL: [ACL]?
        /// Whether to accept a server that has lost its quorum and serves only reads. The default is `false`.
        public var allowsReadOnly: Bool
        /// A safety margin: the client stops trusting its session this long before the servers could expire it. The
        /// default is a twentieth of the session timeout, at least 10 ms, plus an allowance for Apache ZooKeeper's
        /// servers.
        ///
        /// Conclave's servers answer a ping or write only after the leader has learned of it, and they confirm this to
        /// the client. An Apache follower informs its leader later, every half tick. Without the confirmation, the
        /// client therefore accepts a reply as proof that its session is alive only after the server has also answered
        /// a ping or write that was sent half a tick later. This allowance is up to a third of the timeout plus half a
        /// tick. After the client has paused, it is as long as the pause.
        ///
        /// Servers do not reveal their tick time. The client assumes a tick of half the session timeout, because by
        /// default servers grant a timeout of at least two ticks. It caps this estimate at 4 s, which is longer than
        /// the default tick of 3 s.
        ///
        /// If you set a margin, every answered ping or write counts immediately. For Apache's servers, choose at least
        /// a third of the timeout plus half a tick.
        ///
        /// No margin covers an Apache follower that is partitioned from its leader. It keeps replying for up to
        /// `syncLimit` ticks, which by default is a whole session timeout. Use fencing tokens to guard against this.
        public var holdMargin: Duration?
        /// Whether to ping after a tenth of the session timeout; see `SessionOptions.pingsOften`.
        package var pingsOften = false
        /// The hooks of the embedded replica that this client belongs to.
        package var replica: ReplicaHooks?
        /// Whether the first session looks for a server without a time limit, instead of for ``connectTimeout``.
        package var awaitsFirstQuorum = false
        /// The maximum size of a request, corresponding to the servers' `jute.maxbuffer`. The default is 1,048,575
        /// bytes, and the maximum is 1 GiB.
        ///
        /// A request that exceeds this limit or the server's limit throws `badArguments`, stating the size and the
        /// limit. Other requests on the connection are not affected.
        public var maximumFrameBytes: Int
        /// The maximum size of a reply. This is a separate limit because `jute.maxbuffer` restricts only requests. The
        /// default is 1 GiB.
        ///
        /// Memory is allocated as the bytes arrive, and freed afterwards. A request with a larger reply throws
        /// `badArguments`, stating the size and the limit, and other requests are not affected. The value must be at
        /// least 65,536. It is raised to four times ``maximumFrameBytes`` if necessary, so that the reply to a write
        /// always fits.
        public var maximumAnswerBytes: Int
        /// The memory limit for the unread events of one ``PersistentWatch``. Each event counts as its path length plus
        /// 96 bytes. A watch that exceeds the limit ends with `throttled`. The default is 64 MiB, or about 500,000
        /// events.
        public var maximumUnreadEventBytes: Int
        /// How long a request may wait for its reply before it fails with `requestTimeout`. The client then drops the
        /// connection, so other in-flight requests fail too. By default there is no limit, and pings detect a dead
        /// server.
        public var requestTimeout: Duration?
        /// The maximum number of pending calls. Further calls fail with `throttled`. The default is 100,000.
        public var maximumPendingRequests: Int
        /// The maximum number of this client's calls that may wait at one lock, read/write lock or semaphore. It must
        /// be positive. By default there is no limit.
        ///
        /// A further call throws `throttled` at once. It sends nothing, so its outcome is known. The accepted calls
        /// keep their order. Set this for a lock that can get more calls than it can serve within their timeouts,
        /// because each call that times out costs the servers as much as one that succeeds.
        ///
        /// A call counts from its start until it holds or fails, even if the lock is free. A multi-lock counts at each
        /// of its paths. Holders do not count, and neither do the nested calls of a lock's holder, or calls that only
        /// try, such as `tryWithLock`. Elections, queues and the locks inside other recipes are exempt.
        public var maximumWaitersPerPath: Int?
        /// An existing session to resume instead of creating a new one.
        public var resume: SessionTicket?
        /// The path of a file that lets a restarted process close its dead predecessor's session immediately, which
        /// frees that session's locks without waiting for the timeout. By default no file is used.
        ///
        /// The directory must exist. The client creates the file with mode 0600, stores its current session ticket
        /// there, and keeps the file locked until the client is closed or released. The next client to lock the file
        /// closes the recorded session in the background. If that fails, the session expires as usual. Lock delays
        /// still apply. The record is ignored if the file is a copy, is corrupt, predates the last boot, or was written
        /// for other servers.
        ///
        /// Give each client its own file, on a local file system. Do not use this option if other processes do work on
        /// behalf of the session, because the file lock proves only that this process has died.
        ///
        /// Creating the client throws `badArguments` with the path if a live client, even a paused one, has locked the
        /// file. It also throws for a symbolic link, another user's file, or a file with unrelated content.
        public var sessionFile: String?
        /// The hooks for logs, metrics and traces. Use ``JoinedInstruments`` to combine several. With the default,
        /// `nil`, warnings and errors go to standard error, with repeats limited, and calls have no overhead.
        /// ``ClientInstruments/silent`` turns that output off.
        public var instruments: (any ClientInstruments)?

        /// Creates options. Each parameter sets the property of the same name.
        public init(
            tls: TLS? = nil,
            sessionTimeout: Duration = .seconds(10),
            connectTimeout: Duration = .seconds(15),
            credentials: [Credential] = [],
            defaultACL: [ACL]? = nil,
            allowsReadOnly: Bool = false,
            holdMargin: Duration? = nil,
            maximumFrameBytes: Int = 1_048_575,
            maximumAnswerBytes: Int = 1 << 30,
            maximumUnreadEventBytes: Int = 64 << 20,
            requestTimeout: Duration? = nil,
            maximumPendingRequests: Int = 100_000,
            resume: SessionTicket? = nil,
            instruments: (any ClientInstruments)? = nil
        ) {
            self.sessionTimeout = sessionTimeout
            self.connectTimeout = connectTimeout
            self.credentials = credentials
            self.defaultACL = defaultACL
            self.allowsReadOnly = allowsReadOnly
            self.holdMargin = holdMargin
            self.maximumFrameBytes = maximumFrameBytes
            self.maximumAnswerBytes = maximumAnswerBytes
            self.maximumUnreadEventBytes = maximumUnreadEventBytes
            self.requestTimeout = requestTimeout
            self.maximumPendingRequests = maximumPendingRequests
            self.resume = resume
            self.instruments = instruments
            self.tls = tls
        }

        func sessionOptions() throws(ZooKeeperError) -> SessionOptions {
            var options = SessionOptions()
            options.timeoutMilliseconds = Int32(clamping: try Self.positive(sessionTimeout, "sessionTimeout"))
            options.connectTimeoutMilliseconds = try Self.positive(connectTimeout, "connectTimeout")
            if awaitsFirstQuorum { options.connectTimeoutMilliseconds = .max }
            if let requestTimeout {
                options.requestTimeoutMilliseconds = try Self.positive(requestTimeout, "requestTimeout")
            }
            if let holdMargin {
                guard holdMargin >= .zero else { throw Self.problem("holdMargin is negative") }
                options.holdMarginMilliseconds = holdMargin.wholeMilliseconds
            }
            guard maximumFrameBytes >= 1_024 else { throw Self.problem("maximumFrameBytes is below 1,024") }
            guard maximumAnswerBytes >= 65_536 else { throw Self.problem("maximumAnswerBytes is below 65,536") }
            guard maximumUnreadEventBytes >= 0 else { throw Self.problem("maximumUnreadEventBytes is negative") }
            guard maximumPendingRequests > 0 else { throw Self.problem("maximumPendingRequests is not positive") }
            guard maximumWaitersPerPath ?? 1 > 0 else { throw Self.problem("maximumWaitersPerPath is not positive") }
            guard credentials.count <= SessionCredential.limit else {
                throw Self.problem("more than \(SessionCredential.limit) credentials")
            }
            options.maximumFrameBytes = min(maximumFrameBytes, 1 << 30)
            options.maximumAnswerBytes = min(
                max(maximumAnswerBytes, 4 * options.maximumFrameBytes), Int(Int32.max))
            options.maximumPendingRequests = maximumPendingRequests
            options.allowsReadOnly = allowsReadOnly
            options.usesKerberos = credentials.contains { $0.scheme == "kerberos" }
            options.usesTLS = tls != nil
            options.login = try login()
            if options.login != nil { options.loginSecret = SystemRuntime.secret() }
            options.credentials = credentials.filter { !$0.isLogin }.map {
                SessionCredential(scheme: $0.scheme, secret: $0.secret)
            }
            for credential in options.credentials where credential.frameBytes > options.maximumFrameBytes {
                let limit = options.maximumFrameBytes
                throw Self.problem("a credential of \(credential.secret.count) bytes; maximumFrameBytes is \(limit)")
            }
            options.resumed = resume.map { SessionIdentity(session: $0.session, password: $0.password) }
            options.pingsOften = pingsOften
            return options
        }

        private func login() throws(ZooKeeperError) -> Login? {
            guard credentials.count(where: \.isLogin) <= 1 else { throw Self.problem("more than one SASL login") }
            guard let secret = credentials.first(where: { $0.scheme == "sasl" })?.secret else { return nil }
            guard let colon = secret.firstIndex(of: UInt8(ascii: ":")) else {
                throw Self.problem("a SASL login must look like USER:PASSWORD")
            }
            return Login(
                user: String(decoding: secret[..<colon], as: UTF8.self),
                password: String(decoding: secret[(colon + 1)...], as: UTF8.self))
        }

        private static func positive(_ duration: Duration, _ name: String) throws(ZooKeeperError) -> Int64 {
            let milliseconds = duration.wholeMilliseconds
            guard milliseconds > 0 else { throw problem("\(name) is below a millisecond") }
            return milliseconds
        }

        private static func problem(_ message: String) -> ZooKeeperError {
            ZooKeeperError(.badArguments, message: "client options: " + message)
        }
    }
}
