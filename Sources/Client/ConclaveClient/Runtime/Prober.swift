import ConclaveCore
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// Sends the four-letter word `isro` to ask one server whether it has a quorum. A server that disallows the word still
/// replies, which shows that it is running. The prober runs on the event loop.
final class Prober: ConnectionDelegate {
    enum Outcome {
        /// The connection failed, or the server did not reply in time.
        case silent
        /// The server accepted the connection and closed it without replying.
        case closed
        case answered(hasQuorum: Bool)
    }

    private let loop: EventLoop
    private var dial: ConnectionAttempt?
    private var connection: Connection?
    private var timer: TimerToken?
    private var answer: [UInt8] = []
    private var completion: ((Outcome) -> Void)?
    private var isClosed = false
    private let timeoutMilliseconds: Int64

    /// Starts the probe. Unless it is cancelled, `completion` is called exactly once on the event loop, after the
    /// initialiser has returned.
    init(
        loop: EventLoop, address: SocketAddress, host: String, tls: TLSSource?, timeoutMilliseconds: Int64 = 1_000,
        _ completion: @escaping (Outcome) -> Void
    ) {
        self.loop = loop
        self.timeoutMilliseconds = timeoutMilliseconds
        self.completion = completion
        dial = ConnectionAttempt(on: loop, to: address, host: host, tls: tls, timeoutMilliseconds: timeoutMilliseconds)
        {
            if case .open(let socket, let engine) = $0 { self.ask(socket, engine) } else { self.finish() }
        }
    }

    func cancel() {
        completion = nil
        finish()
    }

    private func ask(_ socket: Socket, _ engine: TLSEngine?) {
        do throws(SystemError) {
            connection = try Connection(loop: loop, socket: socket, peerAddress: nil, delegate: self, tls: engine)
        } catch {
            return finish()
        }
        connection?.send(Array("isro".utf8))
        timer = loop.schedule(at: loop.now.advanced(byMilliseconds: timeoutMilliseconds)) { self.finish() }
    }

    func connection(_ connection: Connection, received bytes: Span<UInt8>) {
        bytes.withUnsafeBufferPointer { answer += $0.prefix(3) }
        if answer.count >= 2 { finish() }
    }

    func connection(_ connection: Connection, closed reason: CloseReason) {
        isClosed = true
        finish()
    }

    private func finish() {
        dial?.cancel()
        connection?.close()
        if let timer { loop.cancel(timer) }
        let completion = completion
        (dial, connection, timer, self.completion) = (nil, nil, nil, nil)
        completion?(answer.isEmpty ? isClosed ? .closed : .silent : .answered(hasQuorum: answer == Array("rw".utf8)))
    }
}
