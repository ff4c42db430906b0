import ConclaveCore
import ConclaveIdentity
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport
import Foundation
import TestLanes
import Testing
import TransportFixtures

@Suite("TLS on sockets", .openSSL, .live)
final class TLSTransportTests: Sendable {
    let authority: Authority
    let loop: EventLoop

    init() throws { (authority, loop) = (try Authority(), try EventLoop(name: "test")) }
    deinit { loop.shutdown() }

    @Test("Every way of writing to a TLS connection sends only encrypted records, in order and with a close alert")
    func nothingPlain() async throws {
        let received = Heard<[UInt8]>()
        let recorder = ConnectionRecorder(onReceive: { received.put($1) })
        let texts = ["secret-a", "secret-b", "secret-c", String(repeating: "secret-d", count: 100_000), "secret-e"]
        let client = try await loop.perform { [self] in
            let pair = try EnginePair(authority.client(), authority.server())
            let (near, far) = try Socket.pair()
            _ = try Connection(loop: loop, socket: far, peerAddress: nil, delegate: recorder)
            let connection = try Connection(
                loop: loop, socket: near, peerAddress: nil, delegate: ConnectionRecorder(), tls: pair.server.engine)
            let parts = texts.map { Array($0.utf8) }
            connection.send(handingOver: parts[0])
            connection.sendLater(parts[1], by: .distantFuture)
            connection.withOutput { $0.writeRaw(parts[2]) }
            connection.send(parts[3])
            connection.flush()
            connection.send(parts[4])
            connection.finish(timeoutMilliseconds: 100_000)
            connection.send(parts[0])
            return LoopConfined(pair.client, on: loop)
        }
        _ = await recorder.closed()
        let wire = Array(received.values.joined())
        let (plain, hasEnded) = await loop.perform {
            var peer = client.withValue { $0 }
            peer.take(wire)
            return (String(decoding: peer.plaintext, as: UTF8.self), peer.engine.hasEnded)
        }
        var position = 0
        while position + 5 < wire.count, wire[position...].starts(with: [0x17, 3, 3]) {
            position += 5 + Int(wire[position + 3]) << 8 + Int(wire[position + 4])
        }
        let (isWhole, isHidden) = (plain == texts.joined(), Data(wire).range(of: Data("secret-".utf8)) == nil)
        #expect(position == wire.count && isWhole && isHidden && hasEnded)
    }

    @Test("A TLS connection whose peer does not read is closed at the output limit")
    func limit() async throws {
        let recorder = ConnectionRecorder()
        let (near, far) = try Socket.pair()
        defer { far.close() }
        try await loop.perform { [self] in
            let engine = try EnginePair(authority.client(), authority.server()).server.engine
            let connection = try Connection(
                loop: loop, socket: near, peerAddress: nil, delegate: recorder, tls: engine)
            for _ in 0..<6 { connection.send([UInt8](repeating: 0, count: 1 << 20)) }
        }
        let reason = try #require(await recorder.closed())
        #expect("\(reason)".hasPrefix("outputLimit"))
    }

    /// Accepts peers that have sent these bytes and stall, and tells what becomes of them.
    private func outcomes(
        _ count: Int, of openings: [[UInt8]], _ options: TLSAcceptor.Options, besideAClient: Bool = false,
        allowsPlain: Bool = false
    ) async throws -> [String] {
        let heard = Heard<String>()
        let pairs = try openings.map { _ in try Socket.pair() }
        defer { for (_, far) in pairs { far.close() } }
        try await loop.perform { [self] in
            let (acceptor, server) = (TLSAcceptor(loop: loop, options: options), try authority.server())
            func tell(_ outcome: TLSHandshake.Outcome) {
                if case .failed(let error) = outcome { heard.put(error.description) }
                guard case .open(let socket, let engine) = outcome else { return }
                heard.put(engine?.peer?.subject ?? "\(socket.peek())")
                socket.close()
            }
            for ((near, far), bytes) in zip(pairs, openings) {
                if !bytes.isEmpty { _ = far.send(bytes, from: 0) }
                acceptor.accept(near, server, allowsPlain: allowsPlain, tell)
            }
            guard besideAClient else { return }
            let (near, far) = try Socket.pair()
            acceptor.accept(near, server, allowsPlain: false, tell)
            TLSHandshake.dial(
                on: loop, far, host: "localhost", port: 1, try authority.client(), timeoutMilliseconds: 100_000, tell)
        }
        await heard.until { $0.count >= count }
        return heard.values.sorted()
    }

    @Test("A peer that is silent before or during the TLS handshake is dropped at the timeout")
    func silence() async throws {
        var options = TLSAcceptor.Options()
        options.timeoutMilliseconds = 20
        #expect(
            try await outcomes(2, of: [[], [0x16, 3]], options)
                == Array(repeating: "no TLS handshake within 20 ms", count: 2))
    }

    @Test(
        "Silent peers use no TLS handshake slot, and a stalled peer loses its slot only when another needs it",
        arguments: [1, 2])
    func places(stalling: Int) async throws {
        var options = TLSAcceptor.Options()
        (options.places, options.graceMilliseconds, options.timeoutMilliseconds) = (2, 20, 1_000_000)
        let openings: [[UInt8]] = [[], [], []] + Array(repeating: [0x16, 3], count: stalling)
        let wanted = ["CN=alice", "CN=server", "the TLS handshake stalled while others waited"].prefix(stalling + 1)
        #expect(try await outcomes(wanted.count, of: openings, options, besideAClient: true) == Array(wanted))
    }

    @Test("A paused acceptor begins no handshake, but closes a probe at once, and goes on when it is resumed")
    func paused() async throws {
        let heard = Heard<String>()
        let ((near, far), (probed, prober)) = (try Socket.pair(), try Socket.pair())
        defer { for socket in [far, prober] { socket.close() } }
        try await loop.perform { [self] in
            let (acceptor, server) = (TLSAcceptor(loop: loop), try authority.server())
            acceptor.isPaused = true
            // These bytes fail a handshake as soon as it begins.
            _ = far.send([0x16, 0, 0, 0, 1, 0xFF], from: 0)
            acceptor.accept(near, server, allowsPlain: false) { _ in heard.put(acceptor.isPaused ? "early" : "begun") }
            acceptor.accept(probed, server, allowsPlain: false) { [loop] _ in
                heard.put("probe")
                _ = loop.schedule(at: loop.now.advanced(byMilliseconds: 20)) { acceptor.isPaused = false }
            }
            _ = prober.send(TLSEngine.farewell, from: 0)
        }
        await heard.until { $0.count == 2 }
        #expect(heard.values == ["probe", "begun"])
    }

    @Test("A peer without TLS is refused, or passed on with its bytes unread if the port also allows plaintext")
    func plain() async throws {
        #expect(try await outcomes(1, of: [[0, 1]], .init()) == ["not TLS: is this a client without TLS?"])
        #expect(try await outcomes(1, of: [[0, 1]], .init(), allowsPlain: true) == ["byte(0)"])
    }
}
