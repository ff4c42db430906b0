import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// The connections between the election ports: one for each pair of servers, dialled by the one with the greater id.
///
/// ```
///  dial ──▶ dialled, greater id than the peer: send the handshake, keep
///       └─▶ dialled, smaller id: send the handshake, close ("knock"); the peer dials back
///  accepted ──▶ half-open ──handshake──▶ from a greater id: keep
///                                    └─▶ from a smaller id: close and dial back
/// ```
///
/// This server keeps dialling every voter between elections too, so that the next election finds its connections ready.
/// Malformed input closes only the connection that it arrived on.
package struct ElectionLinks: Sendable {
    /// The connection state of one other server.
    struct Peer: Sendable {
        let id: ServerID
        /// The current connection to the peer, which was made at `linkedAt`.
        var link: LinkID?
        var linkedAt = Instant.start
        /// When the first message arrived on the current connection.
        var firstHeardAt: Instant?
        /// When the current connection will have lasted long enough for the peer to count as reachable, even without a
        /// message. It is set only after earlier connections have failed.
        var trustedAt = Instant.distantFuture
        /// The number of consecutive short-lived connections. They occur when a proxy accepts connections for a dead
        /// server.
        var shortLinks = 0
        /// Whether the peer has stopped answering. The host of a hung server still accepts connections, so the peer
        /// then counts as reachable only after it has sent a message.
        var isSilent = false
        var isDialling = false
        /// When to dial the peer next. Only voters are dialled on a schedule.
        var dialAt = Instant.distantFuture
        var retryMilliseconds: Int64 = ElectionLinks.firstRetryMilliseconds
        /// The addresses that the peer announced in its latest handshake.
        var announced: [PeerAddress] = []
        /// The newest vote that could not be sent because there was no connection.
        var waiting: [UInt8]?
        /// The vote that was sent last, kept for resending on a new connection.
        var last: [UInt8]?
        /// The reachability that was last reported to the election; `nil` before the first report.
        var isReachable: Bool?
    }

    /// An accepted connection whose handshake has not arrived yet.
    struct HalfOpen: Sendable {
        let link: LinkID
        let since: Instant
        var bytes: [UInt8] = []
    }

    /// A connection whose peer is known.
    struct Open: Sendable {
        let link: LinkID
        let server: ServerID
        var decoder: FrameDecoder
    }

    /// The limit on connections that await their handshake. Beyond it, the oldest is closed.
    package static let maximumHalfOpen = 64
    /// The limit on connected servers that the configuration does not list.
    package static let maximumUnlistedPeers = 64
    /// The initial backoff after a failed dial. It doubles with each failure.
    package static let firstRetryMilliseconds: Int64 = 10
    /// The longest backoff between dials.
    package static let maximumRetryMilliseconds: Int64 = 1_000
    /// How long the server with the smaller id waits to be dialled before it knocks again.
    package static let knockDelayMilliseconds: Int64 = 50
    /// The minimum age of a connection that a knock may replace, because a knock can cross a dial in transit
    /// (ZOOKEEPER-2930).
    package static let replaceableAfterMilliseconds: Int64 = 200
    /// How long a peer may take to send its first message. This allows three one-second round trips through a proxy.
    package static let firstMessageTimeoutMilliseconds: Int64 = 3_000
    /// A connection that lasts this long counts as having reached the peer. Shorter ones lead to backoff.
    package static let stableAfterMilliseconds: Int64 = 1_000

    let options: EnsembleOptions
    let myAddresses: [PeerAddress]
    private(set) var configuration: EnsembleConfiguration
    private(set) var pending: EnsembleConfiguration?
    /// The other servers, sorted by id.
    var peers: [Peer] = []
    /// The connections that await their handshake, oldest first.
    var halfOpen: [HalfOpen] = []
    /// The established connections, sorted by link id.
    var open: [Open] = []
    var actions: [ElectionLinkAction] = []
    package internal(set) var monitor: PeerMonitor
    var faults = PeerFaultLimiter<ServerID>()

    /// - Parameter announcing: the election addresses at which peers should dial this server. The default is its first
    ///   address in the configuration.
    package init(
        options: EnsembleOptions, configuration: EnsembleConfiguration, pending: EnsembleConfiguration? = nil,
        announcing: [PeerAddress] = [], now: Instant
    ) {
        self.options = options
        self.configuration = configuration
        self.pending = pending
        monitor = PeerMonitor(options.settings)
        let listed = configuration.member(options.myID)?.addresses.first
            .map { PeerAddress(host: $0.host, port: $0.electionPort) }
        // A wildcard address tells peers to use the address in their own configuration.
        myAddresses = announcing.isEmpty ? [listed ?? PeerAddress(host: "0.0.0.0", port: 0)] : announcing
        listPeers(now: now)
    }

    /// Returns and clears the pending actions, which the caller must perform in order.
    package mutating func takeActions() -> [ElectionLinkAction] { exchange(&actions, with: []) }

    /// When ``tick(now:)`` is due next.
    package var nextDeadline: Instant {
        var deadline = halfOpen.first?.since.advanced(byMilliseconds: handshakeMilliseconds) ?? .distantFuture
        for peer in peers where !peer.isDialling {
            deadline = min(deadline, peer.link == nil ? peer.dialAt : peer.trustedAt)
        }
        return min(deadline, monitor.nextDeadline)
    }

    // MARK: Events

    /// A peer has connected to the election port.
    package mutating func accepted(_ link: LinkID, now: Instant) {
        halfOpen.append(HalfOpen(link: link, since: now))
        guard halfOpen.count > Self.maximumHalfOpen else { return }
        actions.append(.close(halfOpen.removeFirst().link))
    }

    /// A ``ElectionLinkAction/dial(_:_:)`` succeeded.
    package mutating func dialled(_ link: LinkID, to server: ServerID, now: Instant) {
        guard let index = index(of: server) else { return actions.append(.close(link)) }
        peers[index].isDialling = false
        if server > options.myID {
            // The peer may have dialled this server meanwhile. A knock would then make it discard that connection.
            if peers[index].link == nil {
                sendHandshake(on: link)
                logUnreachable(
                    of: index,
                    "it does not connect back: it is down behind a proxy, refuses this server, or cannot reach it",
                    now: now)
            }
            actions.append(.close(link))
            retryLater(index, atLeast: Self.knockDelayMilliseconds, now: now)
        } else {
            sendHandshake(on: link)
            keep(link, for: index, now: now)
        }
    }

    /// A ``ElectionLinkAction/dial(_:_:)`` failed, at all addresses.
    package mutating func dialFailed(_ server: ServerID, reason: String, now: Instant) {
        guard let index = index(of: server) else { return }
        peers[index].isDialling = false
        retryLater(index, atLeast: 0, now: now)
        guard peers[index].link == nil else { return }
        report(index, isReachable: false)
        logUnreachable(of: index, reason, now: now)
    }

    /// Bytes arrived; those of connections that were closed already are ignored.
    package mutating func received(_ bytes: Span<UInt8>, on link: LinkID, now: Instant) {
        if let index = halfOpen.firstIndex(where: { $0.link == link }) {
            receivedHandshake(bytes, at: index, now: now)
        } else if let index = openIndex(of: link) {
            open[index].decoder.append(bytes)
            monitor.heard(open[index].server)
            takeMessages(of: link, now: now)
        }
    }

    /// A connection is gone, or the other side closed it.
    package mutating func closed(_ link: LinkID, now: Instant) {
        halfOpen.removeAll { $0.link == link }
        guard let place = openIndex(of: link) else { return }
        let server = open.remove(at: place).server
        guard let index = index(of: server), peers[index].link == link else { return }
        lost(index, now: now)
    }

    package mutating func tick(now: Instant) {
        while let oldest = halfOpen.first, oldest.since.advanced(byMilliseconds: handshakeMilliseconds) <= now {
            actions.append(.close(oldest.link))
            halfOpen.removeFirst()
        }
        for index in peers.indices where peers[index].dialAt <= now { dial(index) }
        for index in peers.indices where peers[index].trustedAt <= now { trust(index) }
        askDue(now: now)
    }

    /// Tries at once to reach every voter that is not connected.
    package mutating func connectAll(now: Instant) {
        for index in peers.indices where isDialled(peers[index].id) { dial(index) }
    }

    /// Sends a vote, or keeps it until there is a connection. A newer vote replaces a waiting one.
    package mutating func send(_ notification: ElectionNotification, to server: ServerID, now: Instant) {
        var writer = ByteWriter(capacity: 48 + notification.configuration.count)
        notification.encodeFrame(into: &writer)
        guard writer.count <= 4 + ElectionNotification.maximumBytes,
            let index = index(of: server)
        else { return }
        if let link = peers[index].link {
            peers[index].last = writer.bytes
            actions.append(.send(link, writer.bytes))
            if notification.state == .looking { warnIfSilent(of: index, now: now) }
        } else {
            peers[index].waiting = writer.bytes
            // Voters are dialled on a schedule anyway, and a peer with a greater id dials this server itself.
            if !isDialled(server), server < options.myID { dial(index) }
        }
    }

    /// The connection to a server, if there is one.
    package func link(to server: ServerID) -> LinkID? { index(of: server).flatMap { peers[$0].link } }

    /// Discards the stored votes because their election is over. A peer that asks again gets a fresh reply.
    package mutating func forgetMessages() {
        for index in peers.indices { (peers[index].waiting, peers[index].last) = (nil, nil) }
    }

    /// Switches to another configuration and dials its new voters. Connections to removed servers stay until they
    /// close.
    package mutating func reconfigured(
        _ configuration: EnsembleConfiguration, pending: EnsembleConfiguration?, now: Instant
    ) {
        self.configuration = configuration
        self.pending = pending
        listPeers(now: now)
    }

    /// How long an accepted connection may take to send its handshake.
    private var handshakeMilliseconds: Int64 { options.handshakeTimeoutMilliseconds ?? options.syncMilliseconds }
}
