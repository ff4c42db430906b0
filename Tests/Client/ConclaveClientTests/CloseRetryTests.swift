import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import ConclaveWire
import TestLanes
import Testing
import VirtualTime

@Suite("Closing a client that loses its connection", .virtual)
struct CloseRetryTests {
    /// Accepts the next connection, which must resume the session and close it.
    private func nextClose(at server: FakeServer) async throws -> (peer: FakePeer, xid: Int32) {
        let (peer, request) = try await server.session()
        #expect(request.session == FakeServer.session)
        let (xid, body) = try await peer.request()
        #expect(body == .closeSession)
        return (peer, xid)
    }

    /// Connects to `server`. The connect string also names `other`, which closes every connection.
    private func connect(to server: FakeServer, beside other: FakeServer?) async throws -> (ZooKeeperClient, FakePeer) {
        server.answerProbes("rw")
        other?.refuse(true)
        let servers = [server, other].compactMap { $0?.connectString }.joined(separator: ",")
        async let client = ZooKeeperClient.connect(to: servers, options: .init(sessionTimeout: .seconds(30)))
        let peer = try await server.session().peer
        return (try await client, peer)
    }

    @Test("A client that is closed while it reconnects still ends its session, even in a cancelled task")
    func whileReconnecting() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client()
        peer.cut()
        _ = try await server.connection().connectRequest()
        let closing = startTask { await client.close() }
        closing.cancel()
        // A server without a leader closes the connections that it accepts.
        try await server.connection().cut()
        let (next, xid) = try await nextClose(at: server)
        #expect(client.state == .closed && !client.isHolding)
        next.reply(xid)
        await closing.value
    }

    @Test(
        "A lost close request is retried three times, and the session file keeps a session that was not closed",
        arguments: [0, 2, 3])
    func lostClose(lostRepeats: Int) async throws {
        let (server, directory) = (try FakeServer(), try TemporaryDirectory(prefix: "conclave-test"))
        defer { server.stop() }
        defer { directory.remove() }
        let path = directory.path + "/session"
        var options = ZooKeeperClient.Options()
        options.sessionFile = path
        let client = try EnsembleClient(connectingTo: server.connectString, options: options)
        _ = client.session
        let peer = try await server.session().peer
        try await client.ready()

        async let one: Void = client.close()
        async let two: Void = client.close()
        #expect(try await peer.request().body == .closeSession)
        peer.cut()
        for _ in 0..<lostRepeats { try await nextClose(at: server).peer.cut() }
        if lostRepeats < 3 {
            let (next, xid) = try await nextClose(at: server)
            next.reply(xid)
        }
        _ = await (one, two)

        let left = try SessionFile(path, servers: server.connectString).predecessor?.session
        #expect(left == (lostRepeats < 3 ? nil : FakeServer.session))
    }

    @Test(
        "A close request on a silent connection is retried on a new one, with or without a pending delete",
        arguments: [false, true])
    func silentConnection(hasRelease: Bool) async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let other = hasRelease ? try FakeServer() : nil
        defer { other?.stop() }
        let (client, silent) = try await connect(to: server, beside: other)
        let release = hasRelease ? startTask { try await client.delete("/lock") } : nil
        if hasRelease { _ = try await silent.request() }
        async let closed: Void = client.close()
        #expect(try await silent.request().body == .closeSession)
        let (next, xid) = try await nextClose(at: server)
        next.reply(xid)
        await closed
        if let release { await #expect(throws: ZooKeeperError.self) { try await release.value } }
        silent.cut()
    }

    @Test(
        "Closing waits its full timeout for a pending write that is large or was sent to the only server",
        arguments: [(servers: 1, bytes: 1), (servers: 2, bytes: 800_000)])
    func slowWrite(servers: Int, bytes: Int) async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let other = servers > 1 ? try FakeServer() : nil
        defer { other?.stop() }
        let (client, slow) = try await connect(to: server, beside: other)
        let write = startTask { try await client.create("/a", [UInt8](repeating: 1, count: bytes)) }
        _ = try await slow.request()
        let start = TestClock.now
        async let closed: Void = client.close()
        await #expect(throws: ZooKeeperError.self) { try await write.value }
        #expect(start.duration(to: TestClock.now) > .milliseconds(2_500))
        await closed
    }

    @Test("Closing gives up on a server that accepts connections but never serves")
    func withoutQuorum() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client()
        peer.cut()
        try await client.untilDisconnected()
        let time = await expectEnd(within: .seconds(15)) { await client.close() }
        #expect(time > .seconds(1))
    }

    @Test("A client that never had a session closes without waiting")
    func withoutSession() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let client = try EnsembleClient(connectingTo: server.connectString)
        _ = client.session
        _ = try await server.connection().connectRequest()
        await expectEnd(within: .milliseconds(1_900)) { await client.close() }
    }

    @Test("A client whose servers have all stopped closes without waiting")
    func withoutServers() async throws {
        let client = try await TestServer.run { try await ZooKeeperClient.connect(to: $0.connectString) }
        await expectEnd(within: .milliseconds(1_900)) { await client.close() }
    }
}
