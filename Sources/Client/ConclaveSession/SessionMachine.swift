import ConclaveCore
import ConclaveWire

/// The client's side of one session: where to connect, what to say, whom an answer belongs to and when to stop
/// believing.
///
/// ```
/// idle ─ start ─► resolving ─► connecting ─► handshaking ─► established ─ close ─► closing ─► over
///                   ▲   │           │             │              │                              ▲
///                   │   └───────────┴── failed ───┴──── lost ────┘        expired, refused ─────┘
///                   └─ waiting (back-off) ◄─┘
/// ```
///
/// A value without clock, socket or task. The driver reports what happened together with the moment, performs the
/// actions in order and sends the output.
///
/// What a lost connection does: requests that were sent fail with `connectionLoss`, their outcome unknown. Requests
/// that were not sent wait for the next connection. Watches stay and are armed again before anything else is asked.
///
/// Source: ClientProtocol.md, sections 2, 3, 9.3, 12 and 14.
package struct SessionMachine: Sendable {
    enum Phase: Equatable, Sendable {
        case idle
        case waiting(until: Instant)
        case resolving(deadline: Instant)
        case connecting(deadline: Instant)
        case handshaking(sentAt: Instant, deadline: Instant)
        case established(since: Instant)
        case closing(deadline: Instant)
        case over(SessionEnd)
    }

    let options: SessionOptions
    package let chroot: Chroot

    var phase = Phase.idle
    /// What users are told.
    package internal(set) var status = SessionStatus.connecting
    var actions: [SessionAction] = []
    var journal: SessionJournal

    // The session.
    package internal(set) var identity: SessionIdentity { didSet { journal.session = identity.session } }
    /// The newest state that this client has heard of: it goes to no server that is behind it.
    package internal(set) var lastZxidSeen = Zxid.zero
    /// The newest state that an answer has shown. What has changed since, watches that are armed again must tell.
    var lastZxidAnswered = Zxid.zero
    /// Whether a server ever accepted this session.
    var wasEstablished = false
    /// Whether that server had a quorum; without one the session exists nowhere else.
    var hasSeenQuorum: Bool
    var hold: HoldWindow
    /// The end of the hold window that has been reported.
    var lapseReported = Instant.start
    /// Whether a server has answered a request or a ping of this session.
    var hasBeenAnswered = false
    var requests: RequestPipeline
    var watches: SessionWatches
    var authentication: Authentication

    // The connection.
    var servers: ServerSelector
    /// Numbers connections.
    var link: UInt32 = 0
    var decoder = FrameDecoder(maximumBytes: SessionMachine.handshakeBytes)
    var login: PendingLogin?
    var keepAlive: KeepAlive
    var probe = ReadOnlyProbe()
    var hangs = HangDetector()

    package init(_ options: SessionOptions, servers: ConnectString, seed: UInt64) {
        self.options = options
        chroot = servers.chroot
        self.servers = ServerSelector(servers.hosts, seed: seed)
        identity = options.resumed ?? .none
        hasSeenQuorum = options.resumed != nil
        keepAlive = KeepAlive(timeoutMilliseconds: options.timeoutMilliseconds, pingsOften: options.pingsOften)
        hold = HoldWindow(marginMilliseconds: options.holdMarginMilliseconds)
        journal = SessionJournal(isKept: options.tellsEvents, session: options.resumed?.session ?? .none)
        requests = RequestPipeline(options)
        watches = SessionWatches(maximumFrameBytes: options.maximumFrameBytes)
        authentication = Authentication(options.credentials)
    }

    /// The longest answer to the request for a session; the usual one has 37 bytes. A peer of another kind is found out by it.
    static let handshakeBytes = 1_024

    // MARK: What the driver reads

    /// Moves the actions that have collected to the end of `actions`.
    @inline(__always)
    package mutating func takeActions(into actions: inout [SessionAction]) {
        if actions.isEmpty {
            swap(&actions, &self.actions)
        } else {
            actions += self.actions
            self.actions.removeAll(keepingCapacity: true)
        }
    }

    /// Whether there is something to send on the present connection.
    package var hasOutput: Bool { requests.hasOutput }

    /// Takes what has happened since the last call, in order. After the session's end nothing comes any more.
    package mutating func takeEvents(now: Instant) -> [ClientEvent] { journal.take(holds: now < hold.validUntil) }

    /// The shortest that a server has told for this session; what is asked for before that.
    package var timeoutMilliseconds: Int32 { keepAlive.timeoutMilliseconds }

    /// The present connection.
    package var currentLink: UInt32 { link }

    /// Exchanges what is to be sent for an empty buffer, which is then filled.
    package mutating func takeOutput(into buffer: inout [UInt8]) {
        // The question goes behind everything else.
        if isEstablished, keepAlive.takeConfirmationRequest() {
            requests.write(xid: ReservedXid.confirmation, PingConfirmation.question)
        }
        requests.takeOutput(into: &buffer)
    }

    /// Whether the session is over, and why.
    package var end: SessionEnd? {
        if case .over(let end) = phase { end } else { nil }
    }

    /// See ``HoldWindow/validUntil``.
    package var validUntil: Instant { hold.validUntil }

    /// Whether the window counts from the last answered ping, because the last server has said that it confirms pings.
    package var confirmsPings: Bool { hold.isConfirming }

    /// How many watchers there are.
    package var watcherCount: Int { watches.count }

    var isEstablished: Bool { if case .established = phase { true } else { false } }
    var isReadOnly: Bool { if case .readOnly = status { true } else { false } }
}
