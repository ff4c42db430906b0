import ConclaveSystem
import ConclaveTransport

/// A connected socket that is closed when its last reference is released.
///
/// A task may be sending while the event loop drops the connection. Closing the socket at that point could let another
/// file reuse the descriptor while the task is still writing to it.
final class SharedSocket: ClientConnection {
    let socket: Socket
    let tls: SecureStream?

    init(_ socket: Socket, tls: SecureStream?) {
        self.socket = socket
        self.tls = tls
    }

    deinit {
        tls?.end(on: socket)
        socket.close()
    }

    func send(_ bytes: [UInt8], from offset: Int) -> TransferResult {
        if let tls { tls.send(bytes, from: offset, on: socket) } else { socket.send(bytes, from: offset) }
    }
}
