import Foundation
import Synchronization
import TestLanes

/// Stands between clients and a server and fails on demand: drops connections, or swallows the next answer and then
/// drops.
///
/// Blocking sockets and threads of its own, so that nothing of what is tested takes part in it.
final class Relay: Sendable {
    private struct State {
        var sockets: Set<Int32> = []
        var losesNextAnswer = false
        var isStopped = false
        var answerBytes = 0
        var holdsAnswers = false
    }

    let port: Int
    var connectString: String { "127.0.0.1:\(port)" }
    private let listener: Int32
    private let server: Int
    private let refuser: Refuser?
    private let state = Mutex(State())

    /// Listens on a free port of loopback and passes everything on to `server`, a port of loopback.
    ///
    /// - Parameter refuser: has requests refused; then for one connection only.
    init(to server: Int, refuser: Refuser? = nil) throws {
        self.server = server
        self.refuser = refuser
        (listener, port) = try UnsharedPort.take { port in
            let listener = socket(AF_INET, Self.stream, 0)
            var address = Self.loopback(port: port)
            let isListening = withUnsafeMutablePointer(to: &address) { pointer in
                pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    bind(listener, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0 && listen(listener, 64) == 0
                }
            }
            guard isListening else {
                close(listener)
                throw POSIXError(.EADDRNOTAVAIL)
            }
            return (listener, Int(port))
        }
        Thread.detachNewThread { [self] in acceptAll() }
    }

    /// How much the servers have sent so far.
    var answerBytes: Int { state.withLock { $0.answerBytes } }

    /// Cuts every connection; new ones are taken.
    func drop() {
        state.withLock { state in
            (state.losesNextAnswer, state.holdsAnswers) = (false, false)
            for socket in state.sockets { shutdown(socket, Self.bothWays) }
        }
    }

    /// Lets requests through, but cuts the connection in place of the next answer.
    func loseNextAnswer() { state.withLock { $0.losesNextAnswer = true } }

    /// Lets requests through and swallows all answers, until the connections are cut.
    func holdAnswers() { state.withLock { $0.holdsAnswers = true } }

    /// Refuses new connections and cuts all others. May be called repeatedly.
    func stop() {
        state.withLock { state in
            // Under the lock the thread that accepts has not closed it yet.
            if !state.isStopped { shutdown(listener, Self.bothWays) }
            state.isStopped = true
        }
        drop()
    }

    // MARK: - Threads

    private func acceptAll() {
        // Close the listener only here and only once, because its descriptor may be reused at once.
        defer { close(listener) }
        while true {
            let client = accept(listener, nil, nil)
            guard client >= 0 else {
                if state.withLock({ $0.isStopped }) { return }
                continue
            }
            let upstream = socket(AF_INET, Self.stream, 0)
            var address = Self.loopback(port: UInt16(server))
            let status = withUnsafePointer(to: &address) { pointer in
                pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    connect(upstream, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
                }
            }
            guard status == 0 else {
                close(client)
                close(upstream)
                continue
            }
            let isStopped = state.withLock { state in
                if !state.isStopped { state.sockets.formUnion([client, upstream]) }
                return state.isStopped
            }
            guard !isStopped else {
                close(client)
                close(upstream)
                continue
            }
            let open = Shared(2)
            for (from, to, isAnswer) in [(client, upstream, false), (upstream, client, true)] {
                Thread.detachNewThread { [self] in
                    pump(from, to, isAnswer: isAnswer)
                    shutdown(from, Self.bothWays)
                    shutdown(to, Self.bothWays)
                    // Closed only when neither direction uses them, so that no number is taken over by another socket.
                    guard
                        open.change({
                            $0 -= 1; return $0 == 0
                        })
                    else { return }
                    state.withLock {
                        _ = $0.sockets.remove(from); _ = $0.sockets.remove(to)
                    }
                    close(from)
                    close(to)
                }
            }
        }
    }

    private func pump(_ from: Int32, _ to: Int32, isAnswer: Bool) {
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while true {
            let count = recv(from, &buffer, buffer.count, 0)
            guard count > 0 else { return }
            if isAnswer, state.withLock(\.holdsAnswers) { continue }
            let isLost =
                isAnswer
                && state.withLock { state in
                    defer { state.losesNextAnswer = false }
                    state.answerBytes += count
                    return state.losesNextAnswer
                }
            if isLost { return }
            var bytes = buffer[..<count]
            if let refuser {
                bytes = (isAnswer ? refuser.toClient(Array(bytes)) : refuser.toServer(Array(bytes)))[...]
            }
            var sent = 0
            while sent < bytes.count {
                let written = bytes[sent...].withUnsafeBytes { send(to, $0.baseAddress, $0.count, Self.noSignal) }
                guard written > 0 else { return }
                sent += written
            }
        }
    }

    // MARK: - Systems

    private static func loopback(port: UInt16) -> sockaddr_in {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = port.bigEndian
        address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        return address
    }

    #if canImport(Glibc)
    private static let stream = Int32(SOCK_STREAM.rawValue)
    private static let noSignal = Int32(MSG_NOSIGNAL)
    #else
    private static let stream = SOCK_STREAM
    private static let noSignal: Int32 = 0
    #endif
    private static let bothWays = Int32(SHUT_RDWR)
}
