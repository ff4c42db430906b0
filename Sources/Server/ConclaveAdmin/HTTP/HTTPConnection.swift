import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// A connection to an ``HTTPPort``. It handles one request at a time, and reads the next only after the response has
/// been sent.
final class HTTPConnection: ConnectionDelegate {
    private enum State {
        case awaitingRequest
        /// The handler is working on the request. Reading is paused and the idle timer is off.
        case handling
        case awaitingBody((_ part: [UInt8], _ isLast: Bool) -> Void)
        case sending(then: () -> Void)
        case finishing
    }

    let peer: SocketAddress?
    let tls: TLSEngine?
    /// The identity in the peer's certificate, or the reason why the certificate was not accepted.
    var identity: Result<String, SecurityError>?
    /// The identities last recorded as a login in the audit log for this connection.
    var loggedIdentities: [Identity] = []
    /// When the connection started waiting for the peer, or `nil` while the handler is working.
    private(set) var idleSince: Instant?
    /// Called if the connection ends before the present request is answered in full.
    var onAbort: (() -> Void)?
    /// The files that the `files` command holds open for this peer.
    var files: ServedFiles?

    private let port: HTTPPort
    private var link: Connection?
    private var state = State.awaitingRequest
    private var decoder = HTTPDecoder()
    private var timer: TimerToken?
    private var wantsBody = true
    private var expectsContinue = false
    private var closes = false

    init(_ socket: Socket, peer: SocketAddress?, tls: TLSEngine?, port: HTTPPort) throws(SystemError) {
        self.peer = peer
        self.tls = tls
        self.port = port
        var options = Connection.Options()
        options.outputLimitBytes = 2 * HTTPLimits.answer.value
        link = try Connection(
            loop: port.loop, socket: socket, peerAddress: peer, delegate: self, options: options, tls: tls)
        enter(.awaitingRequest)
    }

    var isOpen: Bool { link?.isClosed == false }

    func close() { link?.close() }

    // MARK: For handlers

    func respond(_ response: HTTPResponse) {
        guard response.body.count <= HTTPLimits.answer.value else {
            return respond(HTTPError(503, "the answer is longer than \(HTTPLimits.answer.value) bytes").response())
        }
        beginResponse(response, length: response.body.count)
        send(response.body) { self.endResponse() }
    }

    /// Sends the status line and headers. Call ``send(_:then:)`` and ``endResponse()`` next.
    func beginResponse(_ response: HTTPResponse, length: Int) {
        closes = closes || decoder.isInBody
        link?.send(response.head(length: length, closes: closes))
    }

    /// Sends part of the response body, and calls `next` once the kernel has accepted the bytes.
    func send(_ bytes: [UInt8], then next: @escaping () -> Void) {
        if wantsBody { link?.send(bytes) }
        link?.flush()
        guard isOpen else { return }
        if link?.pendingBytes == 0 { next() } else { enter(.sending(then: next)) }
    }

    func endResponse() {
        onAbort = nil
        guard !closes else { return finish() }
        guard !decoder.isEmpty else { return enter(.awaitingRequest) }
        // Yield between pipelined requests, so that the event loop can serve ZooKeeper clients.
        port.loop.schedule(at: port.loop.now.advanced(byMilliseconds: 1)) { [weak self] in
            self?.enter(.awaitingRequest)
            self?.decode()
        }
    }

    /// Calls `reader` once, with the next part of the request body.
    func readBody(_ reader: @escaping (_ part: [UInt8], _ isLast: Bool) -> Void) {
        if expectsContinue { link?.send(Array("HTTP/1.1 100 Continue\r\n\r\n".utf8)) }
        expectsContinue = false
        enter(.awaitingBody(reader))
        decode()
    }

    /// Calls `reader` with the whole request body, or responds with status 413 if the body exceeds `limitBytes`.
    func readBody(limitBytes: Int, after start: [UInt8] = [], _ reader: @escaping ([UInt8]) -> Void) {
        readBody { [self] part, isLast in
            let body = start + part
            guard body.count <= limitBytes else {
                return respond(HTTPError(413, "the body exceeds \(limitBytes) bytes").response())
            }
            if isLast { reader(body) } else { readBody(limitBytes: limitBytes, after: body, reader) }
        }
    }

    // MARK: From the socket

    func connection(_ connection: Connection, received bytes: Span<UInt8>) {
        decoder.append(bytes.withUnsafeBufferPointer { Array($0) })
        decode()
    }

    func connectionDrained(_ connection: Connection) {
        guard case .sending(let next) = state else { return }
        enter(.handling)
        next()
    }

    func connectionReachedEnd(_ connection: Connection) {
        switch state {
        case .handling, .sending, .finishing: closes = true
        case .awaitingRequest, .awaitingBody: finish()
        }
    }

    func connection(_ connection: Connection, closed reason: CloseReason) {
        (link, files) = (nil, nil)
        enter(.finishing)
        port.forget(self)
        abort()
    }

    private func decode() {
        do throws(HTTPError) {
            switch state {
            case .awaitingRequest:
                wantsBody = true
                guard let request = try decoder.nextRequest() else { return }
                wantsBody = request.method != "HEAD"
                closes = closes || !request.keepsConnection
                expectsContinue = request["expect"]?.lowercased() == "100-continue"
                enter(.handling)
                port.handle(request, on: self)
            case .awaitingBody(let reader):
                let part = try decoder.takeBody()
                guard !part.isEmpty || !decoder.isInBody else { return }
                enter(.handling)
                reader(part, !decoder.isInBody)
            case .handling, .sending, .finishing: break
            }
        } catch {
            closes = true
            abort()
            respond(error.response())
        }
    }

    private func abort() {
        let callback = onAbort
        onAbort = nil
        callback?()
    }

    private func finish() {
        enter(.finishing)
        link?.finish()
    }

    /// Changes state and restarts the idle timer. The timer runs from the state change instead of from the last byte,
    /// so a peer cannot extend it by trickling bytes.
    private func enter(_ next: State) {
        if let timer { port.loop.cancel(timer) }
        (timer, idleSince) = (nil, nil)
        guard isOpen else { return state = .finishing }
        state = next
        switch next {
        case .awaitingRequest, .awaitingBody: link?.resumeReading()
        case .handling, .sending, .finishing: link?.pauseReading()
        }
        if case .handling = next { return }
        idleSince = port.loop.now
        timer = port.loop.schedule(at: port.loop.now.advanced(byMilliseconds: port.idleMilliseconds)) { [weak self] in
            self?.timer = nil
            self?.close()
        }
    }
}
