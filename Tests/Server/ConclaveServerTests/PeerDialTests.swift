import ConclaveSystem
import ConclaveTransport
import TestLanes
import Testing

@testable import ConclaveServer

/// Reaching a server that has several addresses. An attempt may take a minute, so nothing here ends in time by giving one up.
@Suite("Dialling servers", .live)
struct PeerDialTests {
    /// Which port answered first; `nil` if none.
    private func dial(
        _ ports: [UInt16], allowing isAllowed: @escaping @Sendable (UInt16) -> Bool = { _ in true }
    ) async throws -> UInt16? {
        let loop = try EventLoop(name: "dial")
        let found: UInt16? = try await awaitCallback { finish in
            loop.submit {
                PeerDial(loop: loop, timeoutMilliseconds: 60_000, isAllowed: { isAllowed($0.port) }) { outcome in
                    let found = try? outcome.get()
                    found?.socket.close()
                    finish(found?.address.port)
                }.start(ports.map { ("127.0.0.1", Int($0)) })
            }
        }
        loop.shutdown()
        await loop.ended()
        return found
    }

    /// A port that lets connections hang, as an address does that nobody has any more.
    private func silentPort() throws -> (port: UInt16, sockets: [Socket]) {
        var sockets = [try Socket.listen(on: .loopback(port: 0), backlog: 0)]
        let address = try #require(sockets[0].localAddress)
        for _ in 0..<4 {
            let socket = try Socket.stream(.ipv4)
            sockets.append(socket)
            _ = try socket.connect(to: address)
        }
        return (address.port, sockets)
    }

    @Test("An address that does not answer keeps nobody from the next one")
    func silent() async throws {
        let (silent, sockets) = try silentPort()
        let listener = try Socket.listen(on: .loopback(port: 0))
        defer { for socket in sockets + [listener] { socket.close() } }
        let port = try #require(listener.localAddress).port
        #expect(try await dial([silent, port]) == port)
        #expect(try await dial([port, silent]) == port)
    }

    @Test("Where every address refuses, or none may be dialled, the answer comes at once")
    func refused() async throws {
        let free = try (0..<2).map { _ in try ReservedPort() }
        for port in free { port.lend() }
        #expect(try await dial(free.map(\.number)) == nil)
        #expect(try await dial([]) == nil)
        let listener = try Socket.listen(on: .loopback(port: 0))
        defer { listener.close() }
        let port = try #require(listener.localAddress).port
        #expect(try await dial([port], allowing: { $0 != port }) == nil)
        #expect(try await dial([free[0].number, port]) == port)
    }
}
