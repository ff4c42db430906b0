import ConclaveAdmin
import ConclaveCore
import ConclaveIdentity
import ConclaveKerberos
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// Accepts client connections and moves bytes between them and the replica's state machine.
extension ServerDriver {
    func accept(_ socket: Socket, _ peer: SocketAddress?, isSecure: Bool) {
        let address = peer?.javaHost ?? "local"
        let open = connections.count + handshakes.count
        let allowed = (configuration.maximumConnectionsPerAddress, configuration.maximumConnections)
        if case .refused(let line) = limits.accept(from: address, open: open, allowed, now: loop.now) {
            socket.close()
            replica.handle(.connectionsRejected(1), at: moment)
            if let line { note(.warning, line, .clientsRefused) }
            return
        }
        guard isSecure || configuration.security.unifiesClientPort else {
            return serve(socket, peer, address, tls: nil)
        }
        startHandshake(socket, peer, address, allowsPlain: !isSecure)
    }

    func serve(_ socket: Socket, _ peer: SocketAddress?, _ address: String, tls: TLSEngine?, as subject: String? = nil)
    {
        let moment = exactMoment
        let id = replica.connectionOpened(
            peer: peer?.javaDescription ?? "local", peerAddress: address, at: moment)
        let link = ClientLink(id: id, address: address, tls: tls, driver: self)
        do throws(SystemError) {
            var options = Connection.Options()
            // The state machine already limits pending output to one reply of any size plus a margin. This limit is
            // only a backstop.
            options.outputLimitBytes = 2 * Limits.answer.value
            link.connection = try Connection(
                loop: loop, socket: socket, peerAddress: peer, delegate: link, options: options, tls: tls)
        } catch {
            note(.warning, "cannot serve \(address): \(error)")
            limits.closed(from: address)
            return replica.handle(.closed, on: id, at: moment)
        }
        connections[id] = link
        guard let tls else { return replica.handle(.openedPlain(isLocal: peer?.isLoopback != false), at: moment) }
        replica.handle(.secured(subject: subject), on: id, at: moment)
        let (name, how) = (subject ?? "no certificate", tls.isResumed ? "resumed" : "new")
        note(.debug, "\(address) (\(name)) speaks \(tls.agreement), \(how)")
    }

    func received(_ bytes: Span<UInt8>, on id: ConnectionID) {
        // Read the clock again, because the process may have paused during this turn and a lease may have expired.
        replica.received(bytes, on: id, at: exactMoment)
    }

    func drained(_ id: ConnectionID) {
        flush(id)
        replica.handle(.drained, on: id, at: moment)
        scheduleTurn()
    }

    func inputEnded(_ id: ConnectionID) {
        replica.handle(.inputEnded, on: id, at: moment)
        scheduleTurn()
    }

    func closed(_ link: ClientLink) {
        connections[link.id] = nil
        limits.closed(from: link.address)
        replica.handle(.closed, on: link.id, at: moment)
        scheduleTurn()
    }

    /// Moves pending output from the state machine to a connection, unless the connection's send buffer is above the
    /// high-water mark.
    func flush(_ id: ConnectionID) {
        guard let connection = connections[id]?.connection,
            connection.pendingBytes < Self.connectionHighWaterBytes
        else { return }
        replica.flush(id) { bytes, mayKeep in
            if mayKeep { connection.send(handingOver: bytes) } else { connection.send(bytes.span) }
        }
        // Try to send now. If the socket does not take everything, the connection reports later that it has drained.
        if connection.pendingBytes >= Self.connectionHighWaterBytes { connection.flush() }
        if connection.pendingBytes < Self.connectionHighWaterBytes { replica.handle(.drained, on: id, at: moment) }
    }

    func perform(_ action: ServerAction) {
        switch action {
        case .close(let id, let reason):
            guard let link = connections[id] else { return }
            note(limits.level(ofClosingFor: reason, now: loop.now), "closing \(link.address): \(reason)")
            replica.flush(id) { bytes, _ in link.connection.send(bytes.span) }
            link.connection.finish()
        case .pauseReading(let id): connections[id]?.connection.pauseReading()
        case .resumeReading(let id): connections[id]?.connection.resumeReading()
        case .command(let word, let id):
            let send = { [unowned self] text in replica.handle(.answered(text), on: id, at: moment) }
            let refusal = self.refusal(of: word, from: connections[id]?.connection.peerAddress)
            if let refusal { send(refusal) } else { monitor.answer(word: word, then: send) }
        case .judgeKerberos(let token, let id): judge(token, of: id)
        case .log(let event): log.record(event)
        }
    }

    /// Records that clients were refused because file descriptors ran short.
    func refused(_ count: Int, _ errno: Errno) {
        replica.handle(.connectionsRejected(count), at: moment)
        guard let refused = limits.refused(count, now: loop.now) else { return }
        let limit = ProcessStatistics.descriptorLimits()?.soft ?? 0
        note(
            .warning,
            "\(refused): \(errno); the process is near its limit of \(limit) file descriptors, and the rest are "
                + "reserved for storage and other servers",
            .clientsRefused)
    }
}

/// Forwards the events of one client connection to the ``ServerDriver``.
final class ClientLink: ConnectionDelegate {
    let id: ConnectionID
    let address: String
    let tls: TLSEngine?
    var login: KerberosConversation?
    private var hasReceivedBytes = false
    // The reference is weak because a connection may report its closing after the driver has been released.
    private weak var driver: ServerDriver?
    // Set immediately after initialisation, before any delegate method can be called.
    var connection: Connection!

    init(id: ConnectionID, address: String, tls: TLSEngine?, driver: ServerDriver) {
        self.id = id
        self.tls = tls
        self.address = address
        self.driver = driver
    }

    func connection(_ connection: Connection, received bytes: Span<UInt8>) {
        if !exchange(&hasReceivedBytes, with: true), connection.hasPeerLeft, let driver {
            driver.replica.handle(.abandoned, on: id, at: driver.moment)
        }
        driver?.received(bytes, on: id)
    }

    func connectionReachedEnd(_ connection: Connection) {
        if let driver { driver.inputEnded(id) } else { connection.finish() }
    }

    func connectionDrained(_ connection: Connection) { driver?.drained(id) }
    func connection(_ connection: Connection, closed reason: ConclaveTransport.CloseReason) { driver?.closed(self) }
}
