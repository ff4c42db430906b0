import ConclaveSystem
import ConclaveTransport

/// A connected socket that is closed when nobody uses it any more.
///
/// A task may be sending while the loop gives the connection up. Closing then would free the descriptor's number for
/// another file under the sender's hands; so the last reference closes.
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
