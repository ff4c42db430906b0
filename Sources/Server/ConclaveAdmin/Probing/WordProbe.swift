import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// Sends a four-letter word or another short request to a server, and reads the reply until the server closes the
/// connection.
package final class WordProbe: ConnectionDelegate {
    package enum Answer: Equatable, Sendable {
        case text(String)
        /// The probe failed for the given reason.
        case failed(String)
    }

    /// The maximum size of a reply. It is large because Apache's `mntr` prints lines for every child of the root.
    private static let limitBytes = 4 << 20

    private let word: String
    private let host: String
    private let tls: TLSSource?
    private let loop: EventLoop
    private let timeoutMilliseconds: Int64
    private var completion: ((Answer) -> Void)?
    private var timer: TimerToken?
    private var link: Connection?
    private var bytes: [UInt8] = []

    /// Starts a probe. Call this on `loop`. `completion` is called once, asynchronously, and no later than the timeout.
    package static func ask(
        _ word: String, host: String, port: UInt16, tls: TLSSource? = nil, on loop: EventLoop,
        timeoutMilliseconds: Int64, _ completion: @escaping (Answer) -> Void
    ) {
        let probe = WordProbe(word, host, tls, loop, timeoutMilliseconds)
        probe.completion = completion
        probe.timer = loop.schedule(at: loop.now.advanced(byMilliseconds: timeoutMilliseconds)) {
            probe.timer = nil
            probe.end(.failed("no answer within \(timeoutMilliseconds) ms"))
        }
        Resolver.resolveInBackground(host: host, port: port) { [confined = LoopConfined(probe, on: loop)] result in
            loop.submit { confined.withValue { $0.resolved(result) } }
        }
    }

    private init(_ word: String, _ host: String, _ tls: TLSSource?, _ loop: EventLoop, _ timeoutMilliseconds: Int64) {
        self.word = word
        self.host = host
        self.tls = tls
        self.loop = loop
        self.timeoutMilliseconds = timeoutMilliseconds
    }

    package func connection(_ connection: Connection, received part: Span<UInt8>) {
        part.withUnsafeBufferPointer { bytes += $0 }
        if bytes.count > Self.limitBytes { end(.failed("the answer is longer than \(Self.limitBytes) bytes")) }
    }

    package func connection(_ connection: Connection, closed reason: CloseReason) {
        if case .tlsFailed(let text) = reason, bytes.isEmpty { return end(.failed(text)) }
        end(.text(String(bytes: bytes)))
    }

    private func resolved(_ result: Result<[SocketAddress], Resolver.Failure>) {
        switch result {
        case .success(let addresses): dial(addresses[...], after: "the name has no address")
        case .failure(let error): end(.failed(error.message))
        }
    }

    private func dial(_ addresses: ArraySlice<SocketAddress>, after failure: String) {
        guard completion != nil, let address = addresses.first else { return end(.failed(failure)) }
        let share = max(1, timeoutMilliseconds / Int64(addresses.count))
        Connector.connect(on: loop, to: address, timeoutMilliseconds: share) { [self] result in
            switch result {
            case .success(let socket): connected(socket, address)
            case .failure(let error): dial(addresses.dropFirst(), after: "\(error.errno)")
            }
        }
    }

    private func connected(_ socket: Socket, _ address: SocketAddress) {
        guard let tls else { return send(socket, nil) }
        // Reload changed TLS files in the background, so that the next probe uses them.
        tls.refreshInBackground()
        TLSHandshake.dial(
            on: loop, socket, host: host, port: Int(address.port), tls.context, timeoutMilliseconds: timeoutMilliseconds
        ) { [self] outcome in
            switch outcome {
            case .open(let socket, let engine): send(socket, engine)
            case .failed(let error): end(.failed(error.description))
            case .left: end(.failed("the server closed the connection"))
            }
        }
    }

    private func send(_ socket: Socket, _ engine: TLSEngine?) {
        guard completion != nil else { return socket.close() }
        do {
            link = try Connection(loop: loop, socket: socket, peerAddress: nil, delegate: self, tls: engine)
            link?.send(Array(word.utf8))
        } catch {
            end(.failed("\(error)"))
        }
    }

    private func end(_ answer: Answer) {
        guard let callback = completion else { return }
        if let timer { loop.cancel(timer) }
        link?.close()
        (completion, timer, link) = (nil, nil, nil)
        callback(answer)
    }
}
