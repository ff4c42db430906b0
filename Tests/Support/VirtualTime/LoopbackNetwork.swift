import ConclaveLibC
import ConclaveSystem
import Foundation
import Synchronization
import TestLanes

/// Real connections with blocking sockets and threads of their own, so that the product's event loop plays no part.
struct LoopbackNetwork: TestNetwork {
    func listen(_ accept: @escaping @Sendable (any TestLink) -> Void) throws -> TestListener {
        let (socket, port) = try UnsharedPort.take { (try Socket.listen(on: .loopback(port: $0)), Int($0)) }
        let listener = try BlockingSocket(socket)
        // Accepted sockets inherit this small buffer, which a test can fill quickly.
        var bytes: Int32 = 65_536
        setsockopt(socket.descriptor.rawValue, SOL_SOCKET, SO_RCVBUF, &bytes, socklen_t(MemoryLayout<Int32>.size))
        Thread.detachNewThread {
            while !listener.isCut {
                // An error concerns only one connection, which its client has already reset.
                guard case .accepted(let socket, _) = listener.socket.accept(), let link = try? BlockingSocket(socket)
                else { continue }
                // Darwin cannot shut down a listening socket, so one more connection can arrive.
                if !listener.isCut { accept(link) }
            }
        }
        return TestListener(port: port) { listener.cut() }
    }

    func connect(to port: Int) -> (any TestLink)? {
        do {
            let link = try BlockingSocket(.stream(.ipv4))
            _ = try link.socket.connect(to: .loopback(port: UInt16(port)))
            return link
        } catch {
            return nil
        }
    }
}

/// A socket that is closed only when no thread uses it any more, so that its descriptor never means another socket.
private final class BlockingSocket: TestLink {
    let socket: Socket
    private let gate = ThreadGate()
    private let wasCut = Mutex(false)

    init(_ socket: Socket) throws {
        self.socket = socket
        try socket.descriptor.setNonBlocking(false)
        try socket.setNoDelay()
    }

    deinit { socket.close() }

    var isCut: Bool { wasCut.withLock { $0 } }

    func receive(_ receiver: @escaping Receiver) {
        Thread.detachNewThread { [self] in
            var buffer = [UInt8](repeating: 0, count: 65_536)
            while case .bytes(let count) = buffer.withUnsafeMutableBytes({ socket.receive(into: $0) }), count > 0 {
                gate.wait()
                receiver(Array(buffer[..<count]))
            }
            receiver(nil)
        }
    }

    func send(_ bytes: [UInt8]) {
        var offset = 0
        while offset < bytes.count, case .bytes(let count) = socket.send(bytes, from: offset) { offset += count }
    }

    func pauseReading() { gate.close() }

    func resumeReading() { gate.open() }

    func cut() {
        wasCut.withLock { $0 = true }
        shutdown(socket.descriptor.rawValue, Int32(SHUT_RDWR))
    }
}
