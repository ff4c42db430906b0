import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// One attempt to connect to a server, including the TLS handshake if the client uses TLS. It runs on the event loop.
final class ConnectionAttempt {
    enum Outcome {
        case open(Socket, TLSEngine?)
        case failed(String)
    }

    private var connector: Connector?
    private var handshake: TLSHandshake?

    /// Starts the attempt. Unless it is cancelled, `completion` is called exactly once, after the initialiser has
    /// returned.
    ///
    /// - Parameter host: the host name from the connect string, which the server's certificate must match.
    init(
        on loop: EventLoop, to address: SocketAddress, host: String, tls: TLSSource?, timeoutMilliseconds: Int64,
        _ completion: @escaping (Outcome) -> Void
    ) {
        connector = Connector.connect(on: loop, to: address, timeoutMilliseconds: timeoutMilliseconds) { result in
            switch (result, tls) {
            case (.failure(let error), _): completion(.failed(error.description))
            case (.success(let socket), nil): completion(.open(socket, nil))
            case (.success(let socket), let tls?):
                self.handshake = TLSHandshake.dial(
                    on: loop, socket, host: host, port: Int(address.port), tls.context,
                    timeoutMilliseconds: timeoutMilliseconds
                ) { outcome in
                    switch outcome {
                    case .open(let socket, let engine): completion(.open(socket, engine))
                    case .left: completion(.failed("the server closed the connection"))
                    case .failed(let error):
                        tls.refreshInBackground()
                        completion(.failed(error.description))
                    }
                }
            }
        }
    }

    func cancel() {
        connector?.cancel()
        handshake?.cancel()
    }
}
