import ConclaveCore
import ConclaveWire

/// The client-side state machine of one session. It chooses servers, encodes requests, matches replies to callers, and
/// decides when the session may have expired.
///
/// ```
/// idle ─ start ─► resolving ─► connecting ─► handshaking ─► established ─ close ─► closing ─► over
///                   ▲   │           │             │              │                              ▲
///                   │   └───────────┴── failed ───┴──── lost ────┘        expired, refused ─────┘
///                   └─ waiting (back-off) ◄─┘
/// ```
///
/// The machine has no clock, socket or task. Its driver reports each event with the current time, performs the
/// resulting actions in order, and sends the output.
///
/// When the connection is lost, requests in flight fail with `connectionLoss` and their outcome is unknown. Unsent
/// requests wait for the next connection. Watches are kept, and are restored before those requests are sent.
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
    /// The status that is reported to the user.
    package internal(set) var status = SessionStatus.connecting
    var actions: [SessionAction] = []
    var journal: SessionJournal

    // The session's id and password, or `.none` until a server has assigned them.
    package internal(set) var identity: SessionIdentity { didSet { journal.session = identity.session } }
    /// The highest zxid in any reply or watch event. A server that is behind this zxid refuses the client's connection.
    package internal(set) var lastZxidSeen = Zxid.zero
    /// The highest zxid in any reply. After reconnecting, restored watches fire for changes newer than this zxid.
    var lastZxidAnswered = Zxid.zero
    /// Whether a server ever accepted this session.
    var wasEstablished = false
    /// Whether a server with a quorum has accepted this session. If not, the session exists on one read-only server at
    /// most.
    var hasSeenQuorum: Bool
    var hold: HoldWindow
    /// The last end of the hold window for which `holdLapsed` was emitted, so that each lapse is reported once.
    var lapseReported = Instant.start
    /// Whether a server has answered a request or a ping of this session.
    var hasBeenAnswered = false
    var requests: RequestPipeline
    var watches: SessionWatches
    var authentication: Authentication

    var servers: ServerSelector
    /// The number of the current connection. Events that carry any other number are stale and are ignored.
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

    /// The size limit for the reply to a connect request, which normally has 37 bytes. The low limit quickly exposes a
    /// peer that speaks another protocol.
    static let handshakeBytes = 1_024

    // MARK: What the driver reads

    /// Moves the pending actions to the end of `actions`.
    @inline(__always)
    package mutating func takeActions(into actions: inout [SessionAction]) {
        if actions.isEmpty {
            swap(&actions, &self.actions)
        } else {
            actions += self.actions
            self.actions.removeAll(keepingCapacity: true)
        }
    }

    /// Whether there are bytes to send on the current connection.
    package var hasOutput: Bool { requests.hasOutput }

    /// Returns the lifecycle events since the last call, in order. No events follow the end of the session.
    package mutating func takeEvents(now: Instant) -> [ClientEvent] { journal.take(holds: now < hold.validUntil) }

    /// The shortest timeout that a server has granted for this session, or the requested timeout before the first
    /// handshake.
    package var timeoutMilliseconds: Int32 { keepAlive.timeoutMilliseconds }

    /// The number that identifies the current connection.
    package var currentLink: UInt32 { link }

    /// Moves the pending output into `buffer`, and reuses the old storage of `buffer` for later output.
    package mutating func takeOutput(into buffer: inout [UInt8]) {
        // Append the ping confirmation request after all other pending requests.
        if isEstablished, keepAlive.takeConfirmationRequest() {
            requests.write(xid: ReservedXid.confirmation, PingConfirmation.question)
        }
        requests.takeOutput(into: &buffer)
    }

    /// The reason why the session ended, or `nil` if it has not ended.
    package var end: SessionEnd? {
        if case .over(let end) = phase { end } else { nil }
    }

    /// The time until which the session is certain not to have expired; see ``HoldWindow``.
    package var validUntil: Instant { hold.validUntil }

    /// Whether the most recent server has given a ``PingConfirmation``, so that each ping reply extends the hold window
    /// immediately.
    package var confirmsPings: Bool { hold.isConfirming }

    /// The number of registered watchers.
    package var watcherCount: Int { watches.count }

    var isEstablished: Bool { if case .established = phase { true } else { false } }
    var isReadOnly: Bool { if case .readOnly = status { true } else { false } }
}
