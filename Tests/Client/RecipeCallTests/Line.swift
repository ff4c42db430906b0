import ConclaveCore
import Synchronization
import VirtualTime

/// The network between one `EnsembleClient` and the server, over all of the client's sessions.
///
/// With a line of its own, each client has its outage when it needs one, so many clients can share a server.
final class Line: Sendable {
    private struct State {
        var listener: TestListener?
        var links: [any TestLink] = []
        var isCut = false
        var dropsAnswers = false
    }

    private let state = Mutex(State())

    init(to server: TestServer) throws {
        let port = try required(server.connectString.split(separator: ":").last.flatMap { Int($0) })
        let network = testNetwork
        let listener = try network.listen { [self] client in
            guard !state.withLock(\.isCut), let upstream = network.connect(to: port) else { return client.cut() }
            join(client, upstream)
        }
        state.withLock { $0.listener = listener }
    }

    var connectString: String { state.withLock { $0.listener?.connectString ?? "" } }

    /// Ends all connections, and closes each new one at once.
    func cut() {
        let links = state.withLock { state in
            (state.isCut, state.dropsAnswers) = (true, false)
            return exchange(&state.links, with: [])
        }
        for link in links { link.cut() }
    }

    /// Lets requests reach the server, but drops all answers until the line is cut.
    func dropAnswers() { state.withLock { $0.dropsAnswers = true } }

    /// Admits new connections again. A connection that has lost answers cannot go on, and is ended.
    func heal() {
        if state.withLock(\.dropsAnswers) { cut() }
        state.withLock { $0.isCut = false }
    }

    func close() {
        cut()
        state.withLock { $0.listener.take() }?.close()
    }

    private func join(_ client: any TestLink, _ server: any TestLink) {
        let isAdmitted = state.withLock { state in
            if !state.isCut { state.links += [client, server] }
            return !state.isCut
        }
        guard isAdmitted else { return [client, server].forEach { $0.cut() } }
        client.receive { if let bytes = $0 { server.send(bytes) } else { server.cut() } }
        server.receive { [self] bytes in
            guard !state.withLock(\.dropsAnswers) else { return }
            if let bytes { client.send(bytes) } else { client.cut() }
        }
    }
}
