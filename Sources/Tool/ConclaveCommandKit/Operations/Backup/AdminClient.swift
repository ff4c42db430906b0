import ConclaveAdmin
import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// An HTTP client for a server's admin port, which opens its single connection on demand. Calls block, but return early
/// if their task is cancelled.
final class AdminClient {
    typealias Failure = AdminResponse.Failure

    private let address: AdminAddress
    private let tls: TLSSource?
    private let connectMilliseconds: Int64
    private let loop: EventLoop
    private var channel: Channel?

    /// The interval at which a blocked call checks whether its task has been cancelled.
    private static let pollMilliseconds: Int64 = 200

    /// - Parameter tls: `nil` for plain HTTP.
    init(_ address: AdminAddress, tls: TLSSource?, connectMilliseconds: Int64) throws(ZooKeeperError) {
        (self.address, self.tls, self.connectMilliseconds) = (address, tls, connectMilliseconds)
        loop = try EventLoop(name: "conclave-backup")
    }

    deinit { loop.shutdown() }

    func ask(_ request: [UInt8]) throws(Failure) -> AdminResponse {
        if let channel {
            // The server closes idle connections, so a failure on a reused connection is retried on a new one.
            do { return try ask(request, on: channel) } catch { if Task.isCancelled { throw error } }
        }
        // Reload the TLS files, because a continuous backup can outlive its certificate and its CA. If a new file is
        // unusable, the old credentials stay in use.
        _ = tls?.refresh()
        return try ask(request, on: try connect())
    }

    private func ask(_ request: [UInt8], on channel: Channel) throws(Failure) -> AdminResponse {
        self.channel = nil
        do {
            let answer: AdminResponse = try wait(Int64(HTTPLimits.fileAnswerTime.value) * 1_000) {
                channel.send(request, $0)
            }
            self.channel = channel
            return answer
        } catch {
            loop.submit { channel.close() }
            throw error
        }
    }

    private func connect() throws(Failure) -> Channel {
        let addresses: [SocketAddress]
        do { addresses = try Resolver.resolve(host: address.host, port: address.port) } catch {
            throw Failure(message: error.message)
        }
        var failure = Failure(message: "the name has no address")
        for target in addresses {
            let (channel, share) = (Channel(loop), max(1, connectMilliseconds / Int64(addresses.count)))
            do {
                // The TCP connect and the TLS handshake each time out after `share`, so this longer timeout is only a
                // backstop.
                try wait(3 * share) { [host = address.host, tls] in channel.dial(target, host, tls, share, $0) } as Void
                return channel
            } catch { failure = Failure(message: "cannot connect: \(error.message)") }
        }
        throw failure
    }

    private func wait<Value: Sendable>(
        _ milliseconds: Int64, for work: @escaping @Sendable (@escaping (Result<Value, Failure>) -> Void) -> Void
    ) throws(Failure) -> Value {
        let results = BlockingQueue<Result<Value, Failure>?>(limit: 2)
        let deadline = SystemClock.now().advanced(byMilliseconds: milliseconds)
        loop.submit { work { results.send($0) } }
        while !Task.isCancelled, SystemClock.now() < deadline {
            loop.submit { [loop] in
                _ = loop.schedule(at: loop.now.advanced(byMilliseconds: Self.pollMilliseconds)) { results.send(nil) }
            }
            for case let result? in results.receive() { return try result.get() }
        }
        throw Failure(message: Task.isCancelled ? "cancelled" : "no answer within \(milliseconds) ms")
    }
}

// SAFETY: After `init`, an instance is used only on its event loop, in submitted work and in callbacks.
private final class Channel: ConnectionDelegate, @unchecked Sendable {
    typealias Failure = AdminResponse.Failure

    private let loop: EventLoop
    private var link: Connection?
    private var head: [UInt8] = []
    private var answer: AdminResponse?
    private var completion: ((Result<AdminResponse, Failure>) -> Void)?
    private var ending = Failure(
        message: "the server has closed the connection; is this the admin port, and does it expect https?")

    init(_ loop: EventLoop) { self.loop = loop }

    func dial(
        _ target: SocketAddress, _ host: String, _ tls: TLSSource?, _ milliseconds: Int64,
        _ done: @escaping (Result<Void, Failure>) -> Void
    ) {
        Connector.connect(on: loop, to: target, timeoutMilliseconds: milliseconds) { [self] result in
            switch result {
            case .failure(let error): done(.failure(Failure(message: "\(error.errno)")))
            case .success(let socket):
                guard let tls else { return done(open(socket, nil)) }
                TLSHandshake.dial(
                    on: loop, socket, host: host, port: Int(target.port), tls.context, timeoutMilliseconds: milliseconds
                ) { [self] outcome in
                    switch outcome {
                    case .open(let socket, let engine): done(open(socket, engine))
                    case .failed(let error): done(.failure(Failure(message: error.description)))
                    case .left: done(.failure(Failure(message: "the server has closed the connection")))
                    }
                }
            }
        }
    }

    func send(_ request: [UInt8], _ done: @escaping (Result<AdminResponse, Failure>) -> Void) {
        guard let link else { return done(.failure(ending)) }
        (head, answer, completion) = ([], nil, done)
        link.send(request)
    }

    func close() { link?.close() }

    func connection(_ connection: Connection, received part: Span<UInt8>) {
        guard completion != nil else { return close() }
        let bytes = part.withUnsafeBufferPointer { Array($0) }
        if answer == nil {
            head += bytes
            do { answer = try AdminResponse(beginning: head) } catch { return end(.failure(error)) }
        } else {
            answer?.append(bytes[...])
        }
        if let answer, answer.isWhole { end(.success(answer)) }
    }

    func connection(_ connection: Connection, closed reason: CloseReason) {
        if case .tlsFailed(let text) = reason {
            ending = Failure(message: text)
        } else if !head.isEmpty {
            ending = Failure(message: "the connection was lost")
        }
        link = nil
        end(.failure(ending))
    }

    private func open(_ socket: Socket, _ engine: TLSEngine?) -> Result<Void, Failure> {
        do {
            link = try Connection(loop: loop, socket: socket, peerAddress: nil, delegate: self, tls: engine)
            return .success(())
        } catch {
            return .failure(Failure(message: "\(error)"))
        }
    }

    private func end(_ result: Result<AdminResponse, Failure>) { completion.take()?(result) }
}
