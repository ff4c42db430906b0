import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS

/// A socket from its connection until TLS is agreed on, on a loop, with a deadline.
///
/// Nobody else has the socket meanwhile, so nothing can be sent on it too early. The loop keeps the handshake until it is
/// done. Exactly one call of the completion, never from within the call that begins it, unless it is cancelled.
package final class TLSHandshake {
    package enum Outcome {
        /// The socket belongs to the callee. Without an engine the peer does not speak TLS, where that is allowed.
        case open(Socket, TLSEngine?)
        case failed(SecurityError)
        /// Who had connected has left before its handshake began, as a health check does.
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
    private var isAgreed = false
    private var hasHeard = false
    /// Has ``step()`` called when there is time for it; `nil` for at once.
    var pace: ((TLSHandshake) -> Void)?
    var allowsPlain = false
    var alertsPlainClients = false

    /// Takes over a socket that has been connected to a host.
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

    /// Reads what has come, computes, and sends the answer.
    func step() {
        guard !isOver else { return }
        var bytes: [UInt8] = []
        if !isAgreed, records.isEmpty {
            switch loop.receive(from: socket, { span in span.withUnsafeBufferPointer { bytes += $0 } }) {
            case .bytes(0), .failed: return peerLeft()
            case .bytes: hasHeard = true
            case .wouldBlock: break
            }
        }
        // When many wait, some have given up by their turn. Computing for those would make all the others give up too.
        if role == .accepting, !hasBegun, socket.peek() == .end { return peerLeft() }
        do throws(SecurityError) {
            if engine == nil {
                engine = try TLSEngine(context, role)
                startTimer()
            }
            if let engine, !isAgreed { isAgreed = try engine.shake(bytes.span, records: &records) }
        } catch {
            return fail(error)
        }
        send()
    }

    func fail(_ error: SecurityError) {
        guard let completion = release() else { return }
        if records.isEmpty {
            socket.close()
        } else if let last = try? Connection(loop: loop, socket: socket, peerAddress: nil, delegate: Deaf()) {
            // Closing at once could reset the connection before the peer has read the alert. If this fails, it is closed.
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
            // The next read tells, and may find an alert before.
            case .failed: records = []
            }
        }
        if isAgreed, records.isEmpty {
            let engine = engine
            release()?(.open(socket, engine))
        } else if let watch {
            loop.update(watch, to: records.isEmpty ? .readable : .writable)
        }
    }

    private func peerLeft() {
        if case .dialling(let host, let port) = role, !hasHeard {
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

    /// Lets go of everything but the socket.
    private func release() -> ((Outcome) -> Void)? {
        if let watch { loop.remove(watch) }
        stopTimer()
        defer { (watch, engine, pace, completion) = (nil, nil, nil, nil) }
        return completion
    }
}

extension TLSHandshake: ReadinessHandler {
    package func ready(_ readiness: Readiness) {
        if role == .accepting, !hasBegun {
            switch socket.peek() {
            case .nothingYet: return
            case .end: return peerLeft()
            case .byte(TLSEngine.firstByte):
                if readiness.isBroken { return peerLeft() }
                // The time until its turn is not the peer's fault.
                stopTimer()
            case .byte where allowsPlain:
                release()?(.open(socket, nil))
                return
            case .byte(let first):
                // A connect request begins with 0. Who has sent a word would take the alert for its answer.
                if first == 0, alertsPlainClients { records = TLSEngine.alertToPlainClient }
                return fail(TLSEngine.plainClient)
            }
        }
        // A broken socket would be reported in every turn.
        guard let pace, let watch, !readiness.isBroken else { return step() }
        loop.update(watch, to: [])
        pace(self)
    }

    package func abandoned() {
        (watch, records) = (nil, [])
        fail(SecurityError("the event loop has ended"))
    }
}

private final class Deaf: ConnectionDelegate {
    func connection(_ connection: Connection, received bytes: Span<UInt8>) {}
    func connection(_ connection: Connection, closed reason: CloseReason) {}
}
