import ConclaveCore
import ConclaveTransport
import Foundation
import Testing
import TransportFixtures

@testable import ConclaveSystem

/// Runs a test with a loop that is ended afterwards.
func withLoop(_ body: (EventLoop) async throws -> Void) async throws {
    let loop = try EventLoop(name: "test")
    do {
        try await body(loop)
    } catch {
        loop.shutdown()
        await loop.ended()
        throw error
    }
    loop.shutdown()
    await loop.ended()
}

/// Carries something that lives on a loop to closures that run there and nowhere else.
final class Confined<Value>: @unchecked Sendable {
    var value: Value
    init(_ value: Value) { self.value = value }
}

/// The other side of a connection: a blocking socket used by the test's thread.
struct Peer {
    let socket: Socket

    init(_ socket: Socket) throws {
        self.socket = socket
        try socket.descriptor.setNonBlocking(false)
    }

    init(connectingTo address: SocketAddress) throws {
        let socket = try Socket.stream(address.family)
        try socket.descriptor.setNonBlocking(false)
        _ = try socket.connect(to: address)
        self.socket = socket
    }

    func send(_ bytes: [UInt8]) throws {
        var sent = 0
        while sent < bytes.count {
            guard case .bytes(let count) = socket.send(bytes, from: sent) else { throw SystemError("send") }
            sent += count
        }
    }

    /// Reads exactly so many bytes, fewer only at the end.
    func receive(_ count: Int) throws -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < count {
            var readable = pollfd(fd: socket.descriptor.rawValue, events: Int16(POLLIN), revents: 0)
            try #require(poll(&readable, 1, 60_000) != 0, "nothing has arrived for a minute")
            switch socket.receive(atMost: min(count - bytes.count, 1 << 14), appendingTo: &bytes) {
            case .bytes(0): return bytes
            case .bytes: continue
            case .wouldBlock: throw SystemError("recv", errno: .wouldBlock)
            case .failed(let errno): throw SystemError("recv", errno: errno)
            }
        }
        return bytes
    }
}

/// A connection on a loop and the blocking other side of it.
func makeConnection(
    on loop: EventLoop, _ recorder: ConnectionRecorder, options: Connection.Options = Connection.Options(),
    sendBuffer: Int32? = nil
) async throws -> (connection: Confined<Connection>, peer: Peer) {
    let (left, right) = try Socket.pair()
    if let sendBuffer { try left.setOption(SOL_SOCKET, SO_SNDBUF, sendBuffer, "SO_SNDBUF") }
    let connection = try await loop.perform {
        Confined(
            try Connection(loop: loop, socket: left, peerAddress: nil, delegate: recorder, options: options))
    }
    return (connection, try Peer(right))
}
