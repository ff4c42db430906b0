import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS

/// Performs the TLS handshake of a connected socket on an event loop, with a deadline.
///
/// The handshake owns the socket, so no application data can be sent too early. The loop retains the handshake until it
/// is done. Unless it is cancelled, the completion is called exactly once, and never from within the call that starts
/// it.
package final class TLSHandshake {
    package enum Outcome {
        /// The completion takes ownership of the socket. The engine is `nil` if the peer does not use TLS and the port
        /// allows that.
        case open(Socket, TLSEngine?)
        case failed(SecurityError)
        /// The peer disconnected before the handshake began, as a health check does.
        case left
    }

    private let loop: EventLoop
    private let socket: Socket
    private let context: TLSContext
    private let role: TLSEngine.Role
    private let timeoutMilliseconds: Int64
    private var completion: ((Outcome) -> Void)?
    private var engine: TLSEngine?
    private var watch: WatchToken?
    private var timer: TimerToken?
    private var records: [UInt8] = []
    private var isComplete = false
    private var hasReceived = false
    /// Asks the scheduler to call ``step()`` when it has capacity. If this is `nil`, each step runs immediately.
    var scheduleStep: ((TLSHandshake) -> Void)?
    var allowsPlain = false
    var alertsPlainClients = false

    /// Takes ownership of a socket connected to `host`, and starts the client's side of the handshake.
    @discardableResult
    package static func dial(
        on loop: EventLoop, _ socket: Socket, host: String, port: Int, _ context: TLSContext,
        timeoutMilliseconds: Int64, _ completion: @escaping (Outcome) -> Void
    ) -> TLSHandshake {
        TLSHandshake(loop, socket, context, .dialling(host: host, port: port), timeoutMilliseconds, completion)
    }

    init(
        _ loop: EventLoop, _ socket: Socket, _ context: TLSContext, _ role: TLSEngine.Role,
        _ timeoutMilliseconds: Int64, _ completion: @escaping (Outcome) -> Void
    ) {
        self.loop = loop
        self.socket = socket
        self.context = context
        self.role = role
        self.timeoutMilliseconds = timeoutMilliseconds
        self.completion = completion
        do throws(SystemError) {
            watch = try loop.watch(socket.descriptor, for: role == .accepting ? .readable : .writable, handler: self)
            startTimer()
        } catch {
            timer = loop.schedule(at: loop.now) { self.fail(SecurityError(error.description)) }
        }
    }

    var isOver: Bool { completion == nil }
    var hasBegun: Bool { engine != nil }

    /// Gives up and closes the socket; the completion is not called.
    package func cancel() { if release() != nil { socket.close() } }

    /// Reads the available bytes, advances the handshake, and sends the resulting records.
    func step() {
        guard !isOver else { return }
        var bytes: [UInt8] = []
        if !isComplete, records.isEmpty {
            switch loop.receive(from: socket, { span in span.withUnsafeBufferPointer { bytes += $0 } }) {
            case .bytes(0), .failed: return peerLeft()
            case .bytes: hasReceived = true
            case .wouldBlock: break
            }
        }
        // In a long queue, some clients disconnect before their turn. Skip them, because the wasted work would make the
        // remaining clients time out too.
        if role == .accepting, !hasBegun, socket.peek() == .end { return peerLeft() }
        do throws(SecurityError) {
            if engine == nil {
                engine = try TLSEngine(context, role)
                startTimer()
            }
            if let engine, !isComplete { isComplete = try engine.continueHandshake(bytes.span, records: &records) }
        } catch {
            return fail(error)
        }
        send()
    }

    func fail(_ error: SecurityError) {
        guard let completion = release() else { return }
        if records.isEmpty {
            socket.close()
        } else if let last = try? Connection(
            loop: loop, socket: socket, peerAddress: nil, delegate: DiscardingDelegate())
        {
            // Close gracefully, because an immediate close could reset the connection before the peer reads the alert.
            // If `Connection` cannot be created, its initialiser closes the socket.
            last.send(records)
            last.finish(timeoutMilliseconds: 500)
        }
        completion(.failed(error))
    }

    private func send() {
        if !records.isEmpty {
            switch socket.send(records, from: 0) {
            case .bytes(let count): records.removeFirst(count)
            case .wouldBlock: break
            // Let the next read report the failure, because it may first find an alert with the peer's reason.
            case .failed: records = []
            }
        }
        if isComplete, records.isEmpty {
            let engine = engine
            release()?(.open(socket, engine))
        } else if let watch {
            loop.update(watch, to: records.isEmpty ? .readable : .writable)
        }
    }

    private func peerLeft() {
        if case .dialling(let host, let port) = role, !hasReceived {
            return fail(SecurityError("\(host):\(port) does not speak TLS on this port, or takes no more connections"))
        }
        if let engine { return fail(SecurityError("\(engine.peerName) disconnected during the TLS handshake")) }
        guard let completion = release() else { return }
        socket.close()
        completion(.left)
    }

    private func startTimer() {
        stopTimer()
        timer = loop.schedule(at: loop.now.advanced(byMilliseconds: timeoutMilliseconds)) { [self] in
            timer = nil
            fail(SecurityError("no TLS handshake within \(timeoutMilliseconds) ms"))
        }
    }

    private func stopTimer() {
        if let timer { loop.cancel(timer) }
        timer = nil
    }

    /// Releases everything except the socket, and returns the completion if the handshake was still pending.
    private func release() -> ((Outcome) -> Void)? {
        if let watch { loop.remove(watch) }
        stopTimer()
        defer { (watch, engine, scheduleStep, completion) = (nil, nil, nil, nil) }
        return completion
    }
}

extension TLSHandshake: ReadinessHandler {
    package func ready(_ readiness: Readiness) {
        if role == .accepting, !hasBegun {
            switch socket.peek() {
            case .nothingYet: return
            case .end, .byte(TLSEngine.farewell[0]): return peerLeft()
            case .byte(TLSEngine.firstByte):
                if readiness.isBroken { return peerLeft() }
                // Time spent waiting for the scheduler must not count against the peer's timeout.
                stopTimer()
            case .byte where allowsPlain:
                release()?(.open(socket, nil))
                return
            case .byte(let first):
                // Send the alert only for a connect request, which begins with 0. The sender of a four-letter word
                // would mistake the alert for the reply.
                if first == 0, alertsPlainClients { records = TLSEngine.alertToPlainClient }
                return fail(TLSEngine.plainClient)
            }
        }
        // Handle a broken socket immediately, because the poller would report it again in every turn.
        guard let scheduleStep, let watch, !readiness.isBroken else { return step() }
        loop.update(watch, to: [])
        scheduleStep(self)
    }

    package func abandoned() {
        (watch, records) = (nil, [])
        fail(SecurityError("the event loop has ended"))
    }
}

private final class DiscardingDelegate: ConnectionDelegate {
    func connection(_ connection: Connection, received bytes: Span<UInt8>) {}
    func connection(_ connection: Connection, closed reason: CloseReason) {}
}
