import ConclaveClient
import ConclaveCore
import ConclaveWire
import TestLanes
import Testing
import VirtualTime

@Suite(.virtual) struct ConnectionTests {
    @Test("Closing refuses new calls, lets pending calls finish, and returns to every caller")
    func close() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client()
        async let data = client.data(at: "/a")
        let (first, _) = try await peer.request()
        async let one: Void = client.close()
        async let two: Void = client.close()
        let (last, body) = try await peer.request()
        #expect(body == .closeSession)
        let refused = await LostConnectionTests.error { try await client.delete("/b") }
        #expect(refused?.code == .closed)
        peer.reply(first, .data([5], .owned()), to: .getData)
        #expect(try await data.bytes == [5])
        peer.reply(last)
        await one
        await two
        await client.close()
        #expect(client.state == .closed)
        #expect(await peer.isClosed())
    }

    @Test("Closing returns although the server never replies, and fails the pending call as closed")
    func closeUnanswered() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client(timeout: 9_000)
        async let call = LostConnectionTests.error { _ = try await client.data(at: "/a") }
        _ = try await peer.request()
        await client.close()
        #expect(await call?.code == .closed)
    }

    @Test("A client that is deallocated closes its session and its connection", .alsoOnSockets)
    func dropped() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let peer: FakePeer
        do {
            let (client, connected) = try await server.client()
            _ = client
            peer = connected
        }
        let (xid, body) = try await peer.request()
        #expect(body == .closeSession)
        peer.reply(xid)
        #expect(await peer.isClosed())
    }

    @Test("withZooKeeperClient closes the session when its body throws, and rethrows the error")
    func scoped() async throws {
        struct Failure: Error {}
        let server = try FakeServer()
        defer { server.stop() }
        async let result: Void = withZooKeeperClient(connectedTo: server.connectString) { _ in throw Failure() }
        let peer = try await server.session().peer
        let (xid, body) = try await peer.request()
        #expect(body == .closeSession)
        peer.reply(xid)
        do {
            try await result
            Issue.record("the error of the body is lost")
        } catch is Failure {
            // As thrown.
        }
    }

    @Test("The client decodes replies that arrive byte by byte, and many replies that arrive together", .alsoOnSockets)
    func pieces() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client()
        async let stat = client.exists("/a")
        let (xid, _) = try await peer.request()
        for byte in FakePeer.replyFrame(xid, .stat(.owned(czxid: 3)), to: .exists) { peer.send([byte]) }
        #expect(try await stat?.czxid == Zxid(rawValue: 3))
        try await withThrowingTaskGroup(of: Void.self) { group in
            for number in 0..<200 { group.addTask { try await client.sync("/\(number)") } }
            var answers: [UInt8] = []
            for _ in 0..<200 {
                let (xid, body) = try await peer.request()
                guard case .sync(let path) = body else { return #expect(Bool(false)) }
                answers += FakePeer.replyFrame(xid, .path(path.text), to: .sync)
            }
            peer.send(answers)
            try await group.waitForAll()
        }
    }

    @Test("Requests that overflow the socket buffer are sent completely once the server reads again", .alsoOnSockets)
    func fullSocket() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        async let connecting = ZooKeeperClient.connect(to: server.connectString)
        let peer = try await server.session().peer
        let client = try await connecting
        let data = [UInt8](repeating: 7, count: 900_000)
        peer.pauseReading()
        try await withThrowingTaskGroup(of: Void.self) { group in
            for number in 0..<12 { group.addTask { try await client.setData(at: "/\(number)", to: data) } }
            try await until { client.driver.load.waiters >= 12 }
            peer.resumeReading()
            for _ in 0..<12 {
                let (xid, body) = try await peer.request()
                guard case .setData(_, let sent, _) = body else { return #expect(Bool(false)) }
                #expect(sent?.count == data.count)
                peer.reply(xid, .stat(.owned()), to: .setData)
            }
            try await group.waitForAll()
        }
    }

    @Test("When several tasks share a client, the requests of each task reach the server in order")
    func order() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client()
        let tasks = (0..<4).map { task in
            startTask { for number in 0..<100 { try await client.sync("/\(task)/\(number)") } }
        }
        var next = [0, 0, 0, 0]
        for _ in 0..<400 {
            let (xid, body) = try await peer.request()
            guard case .sync(let path) = body else { return #expect(Bool(false)) }
            let parts = path.text.split(separator: "/").compactMap { Int($0) }
            #expect(next[parts[0]] == parts[1])
            next[parts[0]] += 1
            peer.reply(xid, .path(path.text), to: .sync)
        }
        for task in tasks { try await task.value }
    }

    @Test("A call that exceeds the request timeout fails with an unknown outcome, and the client reconnects")
    func requestTimeout() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client { $0.requestTimeout = .milliseconds(50) }
        async let call = LostConnectionTests.error { _ = try await client.data(at: "/a") }
        _ = try await peer.request()
        let error = await call
        #expect(error?.code == .requestTimeout)
        #expect(error?.isOutcomeUnknown == true)
        #expect(await peer.isClosed())
        _ = try await server.session()
    }

    @Test("Invalid paths, oversized data, invalid options and malformed connect strings throw badArguments")
    func badArguments() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, _) = try await server.client()
        for path in ["", "a", "/a/", "//", "/a/../b", "/a\u{0}"] {
            let error = await LostConnectionTests.error { _ = try await client.create(path) }
            #expect(error?.code == .badArguments)
            #expect(error?.path == path)
        }
        let tooLong = [UInt8](repeating: 0, count: 1_048_576)
        #expect(
            await LostConnectionTests.error { try await client.setData(at: "/a", to: tooLong) }?.code == .badArguments)
        var options = ZooKeeperClient.Options()
        options.sessionTimeout = .zero
        let bad = options
        #expect(
            await LostConnectionTests.error { _ = try await ZooKeeperClient.connect(to: "a", options: bad) }?.code
                == .badArguments)
        #expect(
            await LostConnectionTests.error { _ = try await ZooKeeperClient.connect(to: "a:1:x") }?.code
                == .badArguments)
    }

    @Test("The error of a failed transaction gives the code, path and index of the operation that failed")
    func failedTransaction() async throws {
        let server = try FakeServer()
        defer { server.stop() }
        let (client, peer) = try await server.client(chroot: "/shop")
        async let call = LostConnectionTests.error {
            try await client.transaction([.check("/a"), .delete("/b"), .setData("/c", [])])
        }
        let (xid, body) = try await peer.request()
        #expect(
            body
                == .multi([
                    .check(path: "/shop/a", version: -1), .delete(path: "/shop/b", version: -1),
                    .setData(path: "/shop/c", data: [], version: -1),
                ]))
        peer.reply(xid, .multi(MultiResult.failures(count: 3, failedAt: 1, .notEmpty)), to: .multi)
        let error = await call
        #expect(error?.code == .notEmpty)
        #expect(error?.path == "/b")
        #expect(error?.message.contains("operation 1 of 3 (delete)") == true)
    }

    @Test(
        "A client on a read-only server moves to a server with a quorum, and only then has a hold window",
        .alsoOnSockets)
    func readOnly() async throws {
        let (poor, rich) = (try FakeServer(), try FakeServer())
        defer {
            poor.stop()
            rich.stop()
        }
        rich.refuse(true)
        var options = ZooKeeperClient.Options()
        options.allowsReadOnly = true
        let chosen = options
        async let connecting = ZooKeeperClient.connect(
            to: poor.connectString + "," + rich.connectString, options: chosen)
        let peer = try await poor.connection()
        #expect(try await peer.connectRequest().readOnly == true)
        peer.accept(readOnly: true)
        let client = try await connecting
        #expect(client.state == .readOnly)
        #expect(!client.isHolding)
        rich.answerProbes("rw")
        rich.refuse(false)
        let (_, request) = try await rich.session()
        #expect(request.session == SessionID.none)
        await LostConnectionTests.wait(for: .connected, of: client)
        #expect(client.isHolding)
    }
}
