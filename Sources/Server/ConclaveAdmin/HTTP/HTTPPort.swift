import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// The listening sockets and TLS credentials of one HTTP port.
package struct HTTPListener: Sendable {
    package let sockets: [Socket]
    package let tls: TLSSource?
    let allowsPlain: Bool
    package let port: Int?
    package let isOnLoopback: Bool

    package init(_ sockets: [Socket], tls: TLSSource?, allowsPlain: Bool) {
        (self.sockets, self.tls, self.allowsPlain) = (sockets, tls, allowsPlain)
        port = sockets.first?.localAddress.map { Int($0.port) }
        isOnLoopback = sockets.allSatisfy { $0.localAddress?.isLoopback == true }
    }
}

/// A connection that has completed its handshake, with the identity in the peer's certificate or the reason why the
/// certificate was not accepted.
package typealias AdmittedSocket = (socket: Socket, tls: TLSEngine?, identity: Result<String, SecurityError>?)

/// Accepts HTTP connections on the server's loop, and hands their requests to a handler.
final class HTTPPort {
    /// Handles a request by responding on the connection, immediately or later, or by throwing an error.
    typealias Handler = (HTTPRequest, HTTPConnection) throws(HTTPError) -> Void
    /// Accepts or rejects a connection after its TLS handshake. Returns `nil` if the socket has been closed.
    typealias Admission = (TLSHandshake.Outcome, SocketAddress?) -> AdmittedSocket?

    let loop: EventLoop
    let idleMilliseconds: Int64
    private let listener: HTTPListener
    private let scarcity: (descriptors: Int, connections: Int)
    private let origins: OriginRules
    private let handshakes: TLSAcceptor
    private let admission: Admission
    private var handler: Handler?
    private var acceptors: [Listener] = []
    private(set) var connections: [HTTPConnection] = []

    init(
        _ listener: HTTPListener, loop: EventLoop, idleMilliseconds: Int, reservedDescriptors: Int,
        scarcity: (descriptors: Int, connections: Int), origins: OriginRules, admission: @escaping Admission,
        handler: @escaping Handler
    ) throws(SystemError) {
        self.listener = listener
        self.loop = loop
        self.idleMilliseconds = Int64(idleMilliseconds)
        self.scarcity = scarcity
        self.origins = origins
        self.admission = admission
        self.handler = handler
        handshakes = TLSAcceptor(loop: loop)
        for socket in listener.sockets {
            acceptors.append(
                try Listener(
                    loop: loop, socket: socket, reservedCount: reservedDescriptors,
                    onAccept: { [weak self] socket, peer in self?.accept(socket, peer) }))
        }
    }

    func close() {
        handler = nil
        for acceptor in acceptors { acceptor.close() }
        handshakes.close()
        for connection in connections { connection.close() }
    }

    func handle(_ request: HTTPRequest, on connection: HTTPConnection) {
        do throws(HTTPError) {
            guard request.method != "TRACE" else { throw HTTPError(403, "TRACE is not answered") }
            try origins.check(request, isOnLoopback: listener.isOnLoopback)
            try handler?(request, connection)
        } catch {
            connection.respond(error.response())
        }
    }

    func forget(_ connection: HTTPConnection) { connections.removeAll { $0 === connection } }

    private func accept(_ socket: Socket, _ peer: SocketAddress?) {
        let isScarce = socket.descriptor.isAmongLast(scarcity.descriptors)
        let limit = isScarce ? scarcity.connections : HTTPLimits.connections.value
        let excess = connections.count + handshakes.count + 1 - limit
        for _ in 0..<max(0, excess) {
            guard makeRoom() else { return socket.close() }
        }
        guard let tls = listener.tls else { return serve((socket, nil, nil), peer) }
        handshakes.accept(socket, tls.context, allowsPlain: listener.allowsPlain) { [self] outcome in
            if let admitted = admission(outcome, peer) { serve(admitted, peer) }
        }
    }

    private func serve(_ admitted: AdmittedSocket, _ peer: SocketAddress?) {
        // The initialiser fails if the peer has already reset the connection, and closes the socket in that case.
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
