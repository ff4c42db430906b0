import ConclaveCore
import ConclaveWire
import Synchronization
import Testing
import VirtualTime

/// Stands between clients and the test's server, and fails on demand: it cuts connections or swallows answers.
final class Relay: Sendable {
    private struct State {
        var listener: TestListener?
        var links: [any TestLink] = []
        var losesNextAnswer = false
        var isStopped = false
        var answerBytes = 0
        var requestBytes = 0
        var holdsAnswers = false
        var admits: (@Sendable () -> Bool)?
    }

    private let refuser: Refuser?
    private let state = Mutex(State())

    /// Listens on a free port, and passes everything on to the first of the test's servers.
    ///
    /// A client that loses one connection after another waits longer each time, so a test with many losses should make
    /// a client for each.
    ///
    /// - Parameter refuser: refuses some requests. A relay with a refuser serves only one connection.
    init(refuser: Refuser? = nil) throws {
        self.refuser = refuser
        let port = LiveServer.servers.split(separator: ",").first?.split(separator: ":").last.flatMap { Int($0) }
        let (server, network) = (try #require(port), testNetwork)
        let listener = try network.listen { [self] client in
            guard let upstream = network.connect(to: server) else { return client.cut() }
            join(client, upstream)
        }
        state.withLock { $0.listener = listener }
    }

    var connectString: String { state.withLock { $0.listener?.connectString ?? "" } }

    /// How much the clients have sent so far.
    var requestBytes: Int { state.withLock { $0.requestBytes } }

    /// How much the servers have sent so far.
    var answerBytes: Int { state.withLock { $0.answerBytes } }

    /// Cuts every connection. New connections are still accepted.
    func drop() {
        state.withLock { state in
            (state.losesNextAnswer, state.holdsAnswers) = (false, false)
            for link in state.links { link.cut() }
            state.links = []
        }
    }

    /// Lets requests through, but cuts the connection in place of the next answer.
    func loseNextAnswer() { state.withLock { $0.losesNextAnswer = true } }

    /// Lets requests through and swallows all answers, until the connections are cut.
    func holdAnswers() { state.withLock { $0.holdsAnswers = true } }

    /// Calls `admits` for each later request other than a ping, and swallows the request if the result is `false`.
    func screenRequests(_ admits: (@Sendable () -> Bool)?) { state.withLock { $0.admits = admits } }

    /// Refuses new connections and cuts all others. It may be called repeatedly.
    func stop() {
        state.withLock { state in
            state.listener?.close()
            state.isStopped = true
        }
        drop()
    }

    private func join(_ client: any TestLink, _ server: any TestLink) {
        let cut: @Sendable () -> Void = {
            client.cut()
            server.cut()
        }
        state.withLock { if $0.isStopped { cut() } else { $0.links += [client, server] } }
        let decoder = Shared(FrameDecoder(maximumBytes: 1 << 30))
        client.receive { [self] bytes in
            guard let bytes else { return cut() }
            state.withLock { $0.requestBytes += bytes.count }
            if let refuser { return server.send(refuser.toServer(bytes)) }
            server.send(
                Refuser.pass(decoder.change { Refuser.frames(&$0, bytes) }) { frame in
                    // Only the application's requests have positive xids.
                    var reader = ByteReader(frame)
                    return (try? reader.readInt32()) ?? 0 > 0 && state.withLock { $0.admits }?() == false ? [] : nil
                })
        }
        server.receive { [self] bytes in
            guard let bytes else { return cut() }
            guard !state.withLock({ $0.holdsAnswers }) else { return }
            let isLost = state.withLock { state in
                state.answerBytes += bytes.count
                return exchange(&state.losesNextAnswer, with: false)
            }
            if isLost { cut() } else { client.send(refuser?.toClient(bytes) ?? bytes) }
        }
    }
}
