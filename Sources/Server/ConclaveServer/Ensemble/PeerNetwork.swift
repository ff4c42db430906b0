import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// Receives the events of connections to other servers. All methods are called on the event loop.
protocol PeerNetworkDelegate: AnyObject {
    func peerEvent(_ event: ReplicaEvent)
    func peerReceived(_ bytes: Span<UInt8>, on link: LinkID, _ port: PeerPort)
    func peerLogged(_ level: EventLevel, _ message: String)
    func peerRefused(_ refusal: AccessRefusal)
    /// - Parameter identities: the peer's IP address, and the identities that it has proved with TLS or SASL.
    func peerAdmitted(_ identities: [Identity], at port: AccessPort)
}

/// The connections between the servers of an ensemble: listening, dialling, sending.
///
/// The network is confined to its event loop. It only moves bytes, which the replica's state machine interprets.
final class PeerNetwork {
    /// The limit on unsent bytes for one connection. A learner that falls further behind is disconnected.
    private let outputLimitBytes: Int
    /// No connection is accepted while this many are open. The state machines enforce smaller limits of their own.
    private static let linkLimit = 2_000

    let loop: EventLoop
    private(set) weak var delegate: (any PeerNetworkDelegate)?
    let connectTimeoutMilliseconds: Int64
    /// Whether TCP keepalive is enabled.
    private let keepsAlive: Bool
    private(set) var security: PeerSecurity
    let gatekeeper: Gatekeeper
    /// Returns the current members of the ensemble.
    let members: () -> [EnsembleMember]
    let handshakes: TLSAcceptor
    /// The incoming connections that may still be authenticating, oldest first.
    var unauthenticated: [PeerLink] = []
    /// The processes that run the other members. Only embedded servers that have a secret track them.
    var instances: PeerInstances?
    /// The names under which an embedded server logs in. It is `nil` in any other server, which answers no polls.
    var embeddedLogin: EmbeddedMember.LoginNames?
    /// Suppresses repeated warnings. The key combines the message and the peer's host.
    private var complaints = PeerFaultLimiter<String>()
    /// An overall rate limit on warnings, because unauthenticated connections can come from any number of hosts.
    private var notes = LogRateLimiter()
    private var listeners: [Listener] = []
    private var links: [LinkID: PeerLink] = [:]
    /// The connections that the next turn of the loop checks for drained output.
    private var sentLinks: Set<LinkID> = []
    private var serial: UInt64 = 0
    private var isClosed = false
    private var refusals = LogRateLimiter.rare
    /// The ports of servers from which a simulated partition separates this server. Only tests set it.
    private var severed: Set<UInt16> = []

    init(
        loop: EventLoop, connectTimeoutMilliseconds: Int64, keepsAlive: Bool = false, outputLimitBytes: Int = 64 << 20,
        security: PeerSecurity = PeerSecurity(), gatekeeper: Gatekeeper = Gatekeeper(),
        members: @escaping () -> [EnsembleMember] = { [] },
        delegate: any PeerNetworkDelegate
    ) {
        self.security = security
        instances = security.settings.logins.isEmpty ? nil : PeerInstances()
        self.gatekeeper = gatekeeper
        self.members = members
        handshakes = TLSAcceptor(loop: loop)
        self.outputLimitBytes = outputLimitBytes
        self.loop = loop
        self.keepsAlive = keepsAlive
        self.connectTimeoutMilliseconds = connectTimeoutMilliseconds
        self.delegate = delegate
    }

    func listen(_ socket: Socket, for port: PeerPort) throws(SystemError) {
        if listeners.isEmpty { scheduleNameRefresh() }
        listeners.append(
            try Listener(
                loop: loop, socket: socket, reservedCount: DescriptorReserve.current.storage,
                onShortage: { [weak self] errno, closed in self?.refused(closed, errno) },
                onAccept: { [weak self] socket, peer in self?.accept(socket, peer, port) }))
    }

    /// Closes the listeners and all connections immediately.
    func close() {
        isClosed = true
        for listener in listeners { listener.close() }
        listeners = []
        handshakes.close()
        for link in links.values { link.connection.close() }
        links = [:]
    }

    /// Simulates a partition: resets the outgoing connections to `ports` and refuses to dial them again.
    ///
    /// The dialling side enforces the partition, because the accepting side cannot tell from a socket which server
    /// dialled it.
    func sever(from ports: Set<UInt16>) {
        severed = ports
        for link in links.values {
            if let address = link.connection.peerAddress, ports.contains(address.port) { link.connection.reset() }
        }
    }

    /// Closes the listeners, and closes each connection once its output is sent, so that peers notice the shutdown
    /// immediately.
    func finish() {
        isClosed = true
        for listener in listeners { listener.close() }
        listeners = []
        handshakes.close()
        for link in links.values { link.connection.finish(timeoutMilliseconds: 200) }
    }

    /// Installs reloaded passwords and closes the connections of users that were removed.
    func replace(_ passwords: Passwords) {
        (security.logins, security.own) = (passwords.servers, passwords.own)
        let users = Set(passwords.servers.map(\.user))
        disconnect { $0.user.flatMap { users.contains($0) ? nil : "the user \($0) has been removed" } }
    }

    func closeRevoked() { disconnect { gatekeeper.revocation(of: $0.tls)?.description } }

    func disconnect(because reason: (PeerLink) -> String?) {
        for link in links.values where !link.connection.isClosed {
            guard let reason = reason(link) else { continue }
            refuse(link.connection.peerAddress, at: link.port, reason)
            link.connection.reset()
        }
    }

    // MARK: Actions

    func perform(_ action: LinkAction) {
        switch action {
        case .dial(let port, let server, let addresses): dial(port, server, addresses)
        case .send(let id, let bytes): links[id].map { send(bytes, on: $0) }
        case .stream(let id, let bytes):
            guard let link = links[id] else { return }
            send(bytes, on: link)
            scheduleDrainCheck(link)
        case .sendLater(let id, let bytes):
            guard let link = links[id] else { return }
            guard case .open = link.stage else { return send(bytes, on: link) }
            link.connection.sendLater(bytes, by: loop.now.advanced(byMilliseconds: Self.batchDelayMilliseconds))
        case .close(let id, let reason):
            guard let link = links[id] else { return }
            if link.port != .election { delegate?.peerLogged(.debug, "closing \(id): \(reason)") }
            // The peer must see an election greeting even if the connection is then closed. It accepts the greeting
            // only after the login, so defer the close until then.
            if link.port == .election, case .loggingIn(let login, _) = link.stage, login.hasBegun {
                link.stage = .loggingIn(login, closesThen: true)
            } else {
                link.connection.finish(timeoutMilliseconds: 500)
            }
        case .setReading(let id, let isReading): setReading(isReading, on: id)
        }
    }

    /// Sends the output of these actions now instead of at the end of the turn.
    func flush(_ actions: [ReplicaAction]) {
        for case .link(.send(let id, _)) in actions { links[id]?.connection.flush() }
    }

    private func send(_ bytes: [UInt8], on link: PeerLink) {
        if case .loggingIn(var login, let closesThen) = link.stage {
            link.connection.send(login.send(bytes))
            link.stage = .loggingIn(login, closesThen: closesThen)
            return
        }
        link.connection.send(bytes)
        guard link.port != .election else { return }
        link.bytesSinceDrainCheck += bytes.count
        if link.bytesSinceDrainCheck >= Self.drainCheckBytes { scheduleDrainCheck(link) }
    }

    /// Outside of a snapshot, draining is checked only after this many bytes, because a burst is never smaller.
    private static let drainCheckBytes = 16 << 10

    /// Arranges a `drained` event for the link. The connection itself reports draining only after a write has blocked.
    private func scheduleDrainCheck(_ link: PeerLink) {
        link.bytesSinceDrainCheck = 0
        if sentLinks.isEmpty { loop.schedule(at: loop.now) { [weak self] in self?.checkDrained() } }
        sentLinks.insert(link.id)
    }

    private func checkDrained() {
        let sent = sentLinks.sorted()
        sentLinks = []
        for id in sent where pendingBytes(on: id) == 0 { drained(id) }
    }

    /// Returns the number of bytes that are queued on a connection and not yet written to the socket.
    func pendingBytes(on id: LinkID) -> Int { links[id]?.connection.pendingBytes ?? 0 }

    /// How long data on an election connection may stay unacknowledged. It allows for several TCP retransmissions.
    private static let deliveryMilliseconds: Int32 = 2_000

    /// How long `sendLater` output is batched. The delay lets an observer sync its log far less often than the voters,
    /// and is too short for its clients to notice.
    private static let batchDelayMilliseconds: Int64 = 5

    private func setReading(_ isReading: Bool, on id: LinkID) {
        guard let connection = links[id]?.connection, connection.isReadingPaused == isReading else { return }
        if isReading { connection.resumeReading() } else { connection.pauseReading() }
    }

    // MARK: Connecting

    private func refused(_ count: Int, _ errno: Errno) {
        guard let count = refusals.happened(count, now: loop.now) else { return }
        delegate?.peerLogged(.warning, "refused \(count) connections from servers: \(errno)")
    }

    private func accept(_ socket: Socket, _ peer: SocketAddress?, _ port: PeerPort) {
        guard !isClosed, links.count < Self.linkLimit else { return socket.close() }
        // The peer may have started just now, with a new address.
        refreshNames()
        secure(accepted: socket, peer, port)
    }

    /// Looks up the members' names, each at most once a second. This server may not have to dial a member until that
    /// member becomes the leader, and needs its current address if the name service is down by then.
    private func refreshNames() {
        for address in members().flatMap(\.addresses) {
            FallbackResolver.shared.refresh(host: address.host, unlessAskedWithinMilliseconds: 1_000)
        }
    }

    /// Returns whether a member's host has this address, according to the latest lookups. It never waits for a lookup,
    /// but starts one if no address matches, in case the member has moved.
    func isMember(at peer: SocketAddress) -> Bool {
        let addresses = members().flatMap(\.addresses).flatMap { FallbackResolver.shared.knownAddresses(of: $0.host) }
        if addresses.contains(where: { $0.host == peer.host }) { return true }
        refreshNames()
        return false
    }

    private func scheduleNameRefresh() {
        loop.schedule(at: loop.now.advanced(byMilliseconds: Self.nameRefreshMilliseconds)) { [weak self] in
            guard let self, !isClosed else { return }
            refreshNames()
            scheduleNameRefresh()
        }
    }

    private static let nameRefreshMilliseconds: Int64 = 30_000

    private func dial(_ port: PeerPort, _ server: ServerID, _ addresses: [PeerAddress]) {
        connect(to: addresses.map { ($0.host, $0.port) }, port) { [self] outcome in
            switch outcome {
            case .success(let link): logIn(on: link, to: server)
            case .failure(let failure): tell(.dialFailed(port, server, reason: failure.reason))
            }
        }
    }

    /// Connects to the first address that answers, with TLS if that is configured.
    func connect(
        to addresses: [(host: String, port: Int)], _ port: PeerPort, resolver: FallbackResolver = .shared,
        completion: @escaping (Result<PeerLink, PeerDial.Failure>) -> Void
    ) {
        PeerDial(
            loop: loop, timeoutMilliseconds: connectTimeoutMilliseconds, resolver: resolver,
            isAllowed: { [self] in !isClosed && !severed.contains($0.port) },
            onFallback: { [self] in complain("trying the last known address of a server", $1, "cannot resolve \($0)") },
            completion: { [self] outcome in
                switch outcome {
                case .success(let found): secure(dialled: found, port, completion: completion)
                case .failure(let failure): completion(.failure(failure))
                }
            }
        ).start(addresses)
    }

    /// Takes over a socket, and closes it if it cannot be used.
    func open(_ socket: Socket, _ peer: SocketAddress?, _ port: PeerPort, _ tls: TLSEngine?) -> PeerLink? {
        guard !isClosed else {
            socket.close()
            return nil
        }
        serial += 1
        let id = LinkID(rawValue: serial)
        let link = PeerLink(id: id, port: port, tls: tls, network: self)
        do throws(SystemError) {
            var options = Connection.Options()
            options.outputLimitBytes = outputLimitBytes
            do throws(SystemError) { try prepare(socket, for: port) } catch {
                socket.close()
                throw error
            }
            link.connection = try Connection(
                loop: loop, socket: socket, peerAddress: peer, delegate: link, options: options, tls: tls)
        } catch {
            delegate?.peerLogged(.warning, "cannot talk to \(peer.map { "\($0)" } ?? "a server"): \(error)")
            return nil
        }
        links[id] = link
        return link
    }

    private func prepare(_ socket: Socket, for port: PeerPort) throws(SystemError) {
        if keepsAlive { try socket.setKeepAlive() }
        // A live server reads votes immediately, so a timeout means that the route is down and another address should
        // be tried. The quorum port has no such timeout, because a learner with a slow disk may stop reading for
        // longer.
        if port == .election { try socket.setDeliveryTimeout(milliseconds: Self.deliveryMilliseconds) }
    }

    // MARK: Events

    func received(_ bytes: Span<UInt8>, _ link: PeerLink) {
        guard case .open = link.stage else { return negotiate(bytes, link) }
        delegate?.peerReceived(bytes, on: link.id, link.port)
    }

    func drained(_ id: LinkID) {
        guard let link = links[id], link.isKnown else { return }
        tell(.drained(id, link.port))
    }

    func closed(_ link: PeerLink, _ reason: ConclaveTransport.CloseReason) {
        if case .tlsFailed(let text) = reason { complain(link.notReached, link.connection.peerAddress, text) }
        if case .probing(let server, _) = link.stage { judgeClaims(toBe: server, refusal: "does not answer") }
        guard links.removeValue(forKey: link.id) != nil, link.isKnown else { return }
        tell(.closed(link.id, link.port))
    }

    func tell(_ event: ReplicaEvent) { delegate?.peerEvent(event) }

    func refuse(_ peer: SocketAddress?, at port: PeerPort, _ reason: String, inHandshake: Bool = false) {
        guard !isClosed else { return }
        var refusal = AccessRefusal(
            at: port.access, address: peer?.javaHost ?? "local", peer: peer?.description, reason)
        refusal.isOfHandshake = inHandshake
        refusal.isRepetition = !complaints.occurred("refused \(port) \(peer?.host ?? "")", reason, now: loop.now)
        delegate?.peerRefused(refusal)
    }

    func complain(_ what: String, _ peer: SocketAddress?, _ reason: String) {
        guard !isClosed, complaints.occurred("\(what) \(peer?.host ?? "")", reason, now: loop.now),
            notes.allows(now: loop.now)
        else { return }
        delegate?.peerLogged(.warning, "\(what) at \(peer?.description ?? "an unknown address"): \(reason)")
    }
}
