public import ConclaveCore
import ConclaveIdentity
import ConclaveSession
import ConclaveWire

extension ZooKeeperClient {
    /// How a client behaves. The defaults suit a service near its servers.
    public struct Options: Sendable {
        /// The servers end the session after this much silence. They may choose another value, see
        /// ``ZooKeeperClient/sessionTimeout``. Default 10 s.
        public var sessionTimeout: Duration = .seconds(10)
        /// How long ``ZooKeeperClient/connect(to:options:)`` looks for a server, and for how long recipes repeat a
        /// read or a heartbeat whose connection was lost. Default 15 s.
        public var connectTimeout: Duration = .seconds(15)
        /// Proven on every connection before anything else is asked.
        public var credentials: [Credential] = []
        /// Encrypts every connection. Default: none is.
        public var tls: TLS?
        /// Who may do what with the nodes that are made without an access control list. Default (`nil`): whoever made them,
        /// and nobody else, as soon as the session has an identity by a certificate, ``credentials`` or
        /// ``ZooKeeperClient/authenticate(_:)``; before that everybody everything.
        ///
        /// Recipes make their nodes so. Clients of different identities that use the same recipe need a list that names
        /// both, or `.open`.
        public var defaultACL: [ACL]?
        /// Whether to accept a read-only server, one that has lost its quorum. Default no.
        public var allowsReadOnly = false
        /// Safety margin: the client stops trusting its session this long before the servers could end it. Default: a
        /// twentieth of the session's timeout, at least 10 ms, and more where the server makes it necessary.
        ///
        /// Conclave's servers answer a ping or a write only when their leader has heard of the session, and say so when
        /// asked. An Apache ZooKeeper follower tells its leader later, every half tick. On a server that does not say so, an
        /// answered ping or write therefore counts only when one is answered that was sent half a tick later. That costs up
        /// to a third of the timeout and half a tick, and after a pause of the client as much as the pause.
        ///
        /// Servers do not tell their tick. It is taken to be half the timeout, since servers grant no less than two ticks by
        /// default, but not more than 4 s, twice the default.
        ///
        /// With a margin of yours every answered ping or write counts at once. For Apache's servers choose at least a third
        /// of the timeout and half a tick.
        ///
        /// No margin covers an Apache follower that is cut off from its leader: it answers for up to `syncLimit` ticks more,
        /// with the defaults as long as a session lasts. Use fencing tokens.
        public var holdMargin: Duration?
        /// See `SessionOptions.pingsOften`.
        package var pingsOften = false
        /// The longest request that is sent, as the servers' `jute.maxbuffer`; at most 1 GiB. Default 1,048,575 bytes.
        ///
        /// A longer one throws `badArguments` with both numbers, as does one that is too long for the server. Nothing else on
        /// the connection suffers.
        public var maximumFrameBytes: Int = Limits.clientRequest.value
        /// The longest answer that is taken, since servers limit what they are sent and not what they answer. Default 1 GiB.
        ///
        /// Bytes cost memory when they arrive, not before, and are given back. The request for a longer answer throws
        /// `badArguments` with both numbers; nothing else on the connection suffers. At least 65,536; counts as four times
        /// ``maximumFrameBytes`` if it is less than that, so that the answer to a write is never refused.
        public var maximumAnswerBytes: Int = Limits.clientAnswer.value
        /// What the unread events of one ``PersistentWatch`` may take, each its path and 96 bytes; a watch whose reader is
        /// further behind ends with `throttled`. Default 64 MiB, some 500,000 events.
        public var maximumUnreadEventBytes: Int = Limits.clientUnreadEvents.value
        /// After so long without an answer a request fails with `requestTimeout` and the connection is given up, so
        /// that everything else on it fails too. Default: none; the session's own rules notice a dead server.
        public var requestTimeout: Duration?
        /// Calls that may be waiting together; more fail with `throttled`. Default 100,000.
        public var maximumPendingRequests: Int = Limits.clientRequests.value
        /// A session to go on with instead of a new one.
        public var resume: SessionTicket?
        /// The path of a file by which a restarted process ends the session of its dead predecessor at once, so that its locks are
        /// free before the session's timeout. Default: none.
        ///
        /// The client makes the file (mode 0600) in a directory that exists, locks it until it is closed or dropped, and keeps the
        /// ticket of its present session in it. The next client that gets the lock ends that session in the background; if it
        /// cannot, the session expires as usual. Lock delays apply. Nothing is ended if the file is a copy or damaged, or was written
        /// before the machine started or for other servers.
        ///
        /// Give each client a file of its own, on a local file system. Do not use it if the session's work goes on in other
        /// processes: the lock proves only the death of this one.
        ///
        /// Making the client throws `badArguments` with the path if a living client has the file, also a paused one, and for a
        /// symbolic link, a file of another user or a file with other content.
        public var sessionFile: String?
        /// Hears what the client does, for logs, metrics and traces; several are one as ``JoinedInstruments``. Default: nobody
        /// does, and it costs nothing.
        public var instruments: (any ClientInstruments)?

        /// The defaults.
        public init() {}

        /// The defaults with another timeout or credentials.
        public init(sessionTimeout: Duration, credentials: [Credential] = []) {
            self.sessionTimeout = sessionTimeout
            self.credentials = credentials
        }

        /// Everything but TLS and ``sessionFile``; what is left out has its default. Each parameter is the property of the same name.
        public init(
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
        }

        /// The same with TLS.
        public init(
            tls: TLS?,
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
            self.init(
                sessionTimeout: sessionTimeout, connectTimeout: connectTimeout, credentials: credentials,
                defaultACL: defaultACL, allowsReadOnly: allowsReadOnly, holdMargin: holdMargin,
                maximumFrameBytes: maximumFrameBytes, maximumAnswerBytes: maximumAnswerBytes,
                maximumUnreadEventBytes: maximumUnreadEventBytes, requestTimeout: requestTimeout,
                maximumPendingRequests: maximumPendingRequests, resume: resume, instruments: instruments)
            self.tls = tls
        }

        func sessionOptions() throws(ZooKeeperError) -> SessionOptions {
            var options = SessionOptions()
            options.timeoutMilliseconds = Int32(clamping: try Self.positive(sessionTimeout, "sessionTimeout"))
            options.connectTimeoutMilliseconds = try Self.positive(connectTimeout, "connectTimeout")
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
            guard credentials.count <= SessionCredential.limit else {
                throw Self.problem("more than \(SessionCredential.limit) credentials")
            }
            options.maximumFrameBytes = min(maximumFrameBytes, 1 << 30)
            options.maximumAnswerBytes = min(
                max(maximumAnswerBytes, 4 * options.maximumFrameBytes), Int(Int32.max))
            options.maximumPendingRequests = maximumPendingRequests
            options.allowsReadOnly = allowsReadOnly
            options.usesKerberos = credentials.contains { $0.scheme == "kerberos" }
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
            options.tellsEvents = instruments != nil
            return options
        }

        private func login() throws(ZooKeeperError) -> Login? {
            guard credentials.count(where: \.isLogin) <= 1 else { throw Self.problem("more than one login by SASL") }
            guard let secret = credentials.first(where: { $0.scheme == "sasl" })?.secret else { return nil }
            guard let colon = secret.firstIndex(of: UInt8(ascii: ":")) else {
                throw Self.problem("a login by SASL must look like USER:PASSWORD")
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
