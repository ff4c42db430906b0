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
        _ ports: [UInt16], of host: String = "127.0.0.1", resolver: FallbackResolver = .shared,
        fallbacks: Heard<String> = Heard(), allowing isAllowed: @escaping @Sendable (UInt16) -> Bool = { _ in true }
    ) async throws -> UInt16? {
        let loop = try EventLoop(name: "dial")
        let found: UInt16? = try await awaitCallback { finish in
            loop.submit {
                PeerDial(
                    loop: loop, timeoutMilliseconds: 60_000, resolver: resolver, isAllowed: { isAllowed($0.port) },
                    onFallback: { fallbacks.put($0.host + " " + $1.host) }
                ) { outcome in
                    let found = try? outcome.get()
                    found?.socket.close()
                    finish(found?.address.port)
                }.start(ports.map { (host, Int($0)) })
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

    @Test("Dialling a peer reaches its working address without waiting for an address that does not answer")
    func silent() async throws {
        let (silent, sockets) = try silentPort()
        let listener = try Socket.listen(on: .loopback(port: 0))
        defer { for socket in sockets + [listener] { socket.close() } }
        let port = try #require(listener.localAddress).port
        #expect(try await dial([silent, port]) == port)
        #expect(try await dial([port, silent]) == port)
    }

    @Test("A server whose name no longer resolves is reached at its earlier address, on any port, with a warning")
    func earlierAddress() async throws {
        let listeners = try (0..<2).map { _ in try Socket.listen(on: .loopback(port: 0)) }
        defer { for listener in listeners { listener.close() } }
        let ports = try listeners.map { try #require($0.localAddress).port }
        let (isDown, fallbacks) = (OneShot<Void>(), Heard<String>())
        let resolver = FallbackResolver { host, port, finish in
            finish(
                isDown.value == nil ? .success([.loopback(port: port)]) : .failure(.init(host: host, message: "down")))
        }
        #expect(try await dial([ports[0]], of: "known", resolver: resolver, fallbacks: fallbacks) == ports[0])
        isDown.fire(())
        #expect(try await dial([ports[1]], of: "known", resolver: resolver, fallbacks: fallbacks) == ports[1])
        #expect(try await dial([ports[1]], of: "unknown", resolver: resolver, fallbacks: fallbacks) == nil)
        #expect(fallbacks.values == ["known 127.0.0.1"])
    }

    @Test("A peer name that the name service reports as unknown loses its cached addresses, even in a later outage")
    func removedName() async throws {
        let listener = try Socket.listen(on: .loopback(port: 0))
        defer { listener.close() }
        let port = try #require(listener.localAddress).port
        let failures = Heard<Resolver.Failure>()
        let resolver = FallbackResolver { _, port, finish in
            finish(failures.values.last.map { .failure($0) } ?? .success([.loopback(port: port)]))
        }
        #expect(try await dial([port], of: "peer", resolver: resolver) == port)
        for isUnknownName in [true, false] {
            failures.put(.init(host: "peer", message: "failed", isUnknownName: isUnknownName))
            #expect(try await dial([port], of: "peer", resolver: resolver) == nil)
        }
    }

    @Test("Dialling a peer fails at once if every address refuses or none is allowed")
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
