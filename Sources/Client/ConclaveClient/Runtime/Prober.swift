import ConclaveCore
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// Asks one server a question on a connection of its own. The prober runs on the event loop.
final class Prober: ConnectionDelegate {
    enum Question {
        /// The four-letter word `isro`, which asks whether the server has a quorum. A server that disallows the word
        /// still replies, which shows that it is running.
        case quorum(tls: TLSSource?)
        /// The TLS alert that ends a connection. The kernel or a proxy accepts a connection for a hung server, but only
        /// a running server closes it. That costs it no handshake, so a crowd cannot overload it by asking.
        case farewell
    }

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
        loop: EventLoop, address: SocketAddress, host: String, asking question: Question,
        timeoutMilliseconds: Int64 = 1_000,
        _ completion: @escaping (Outcome) -> Void
    ) {
        self.loop = loop
        self.timeoutMilliseconds = timeoutMilliseconds
        self.completion = completion
        let tls: TLSSource? = if case .quorum(let tls) = question { tls } else { nil }
        dial = ConnectionAttempt(on: loop, to: address, host: host, tls: tls, timeoutMilliseconds: timeoutMilliseconds)
        {
            if case .open(let socket, let engine) = $0 { self.ask(question, socket, engine) } else { self.finish() }
        }
    }

    func cancel() {
        completion = nil
        finish()
    }

    private func ask(_ question: Question, _ socket: Socket, _ engine: TLSEngine?) {
        do throws(SystemError) {
            connection = try Connection(loop: loop, socket: socket, peerAddress: nil, delegate: self, tls: engine)
        } catch {
            return finish()
        }
        switch question {
        case .quorum: connection?.send(Array("isro".utf8))
        case .farewell: connection?.send(TLSEngine.farewell)
        }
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
