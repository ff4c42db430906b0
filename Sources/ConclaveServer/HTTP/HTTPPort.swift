import ConclaveCore
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// Accepts HTTP connections on the server's loop, and hands their requests to a handler.
final class HTTPPort {
    /// Answers now or later, or throws.
    typealias Handler = (HTTPRequest, HTTPConnection) throws(HTTPError) -> Void
    /// Decides what becomes of a handshake; `nil` if its socket is closed.
    typealias Admission = (TLSHandshake.Outcome, SocketAddress?) -> Gatekeeper.Admitted?

    let loop: EventLoop
    let idleMilliseconds: Int64
    private let door: HTTPDoor
    private let origins: OriginRules
    private let handshakes: TLSAcceptor
    private let admission: Admission
    private var handler: Handler?
    private var listeners: [Listener] = []
    private(set) var connections: [HTTPConnection] = []

    init(
        _ door: HTTPDoor, loop: EventLoop, idleMilliseconds: Int, origins: OriginRules, admission: @escaping Admission,
        handler: @escaping Handler
    ) throws(SystemError) {
        self.door = door
        self.loop = loop
        self.idleMilliseconds = Int64(idleMilliseconds)
        self.origins = origins
        self.admission = admission
        self.handler = handler
        handshakes = TLSAcceptor(loop: loop)
        for socket in door.sockets {
            listeners.append(
                try Listener(
                    loop: loop, socket: socket, reservedCount: DescriptorReserve.current.storageAndServers,
                    onAccept: { [weak self] socket, peer in self?.accept(socket, peer) }))
        }
    }

    func close() {
        handler = nil
        for listener in listeners { listener.close() }
        handshakes.close()
        for connection in connections { connection.close() }
    }

    func handle(_ request: HTTPRequest, on connection: HTTPConnection) {
        do throws(HTTPError) {
            guard request.method != "TRACE" else { throw HTTPError(403, "TRACE is not answered") }
            try origins.check(request, isOnLoopback: door.isOnLoopback)
            try handler?(request, connection)
        } catch {
            connection.respond(error.response())
        }
    }

    func forget(_ connection: HTTPConnection) { connections.removeAll { $0 === connection } }

    private func accept(_ socket: Socket, _ peer: SocketAddress?) {
        guard connections.count + handshakes.count < HTTPLimits.connections.value || makeRoom() else {
            return socket.close()
        }
        guard let tls = door.tls else { return serve(Gatekeeper.Admitted(socket: socket, tls: nil), peer) }
        handshakes.accept(socket, tls.context, allowsPlain: door.allowsPlain) { [self] outcome in
            if let admitted = admission(outcome, peer) { serve(admitted, peer) }
        }
    }

    private func serve(_ admitted: Gatekeeper.Admitted, _ peer: SocketAddress?) {
        // It fails for a socket that the peer has reset already, and has closed it then.
        guard let connection = try? HTTPConnection(admitted.socket, peer: peer, tls: admitted.tls, port: self) else {
            return
        }
        connection.identity = admitted.identity
        connections.append(connection)
    }

    private func makeRoom() -> Bool {
        let idle = connections.compactMap { connection in connection.idleSince.map { (connection, since: $0) } }
        if handshakes.count > idle.count {
            handshakes.makeRoom()
            return true
        }
        guard let (oldest, _) = idle.min(by: { $0.since < $1.since }) else { return false }
        oldest.close()
        forget(oldest)
        return true
    }
}
