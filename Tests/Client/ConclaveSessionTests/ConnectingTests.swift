import ConclaveCore
import ConclaveWire
import Testing

@testable import ConclaveSession

@Suite struct ConnectingTests {
    @Test(
        "After a lost connection, the same server is retried first only if it is Conclave, then all without delay",
        arguments: [true, false])
    func returns(isConclave: Bool) throws {
        var talk = try Conversation("a:1,b:1,c:1")
        talk.establish()
        talk.pass(2_000)
        _ = talk.requests()
        talk.confirm(isConclave)
        talk.lose()
        var tried: [HostAddress] = []
        while case .resolve(let attempt, let host)? = talk.actions().last {
            tried.append(host)
            talk.machine.resolutionFailed(attempt, reason: "gone", now: talk.now)
        }
        #expect(tried.count == (isConclave ? 4 : 3) && (tried.first == tried.last) == isConclave)
    }

    @Test("A new session resolves the host, connects, sends the handshake and adopts the negotiated timeout")
    func firstSession() throws {
        var talk = try Conversation()
        talk.start()
        #expect(talk.actions() == [.resolve(attempt: 1, HostAddress(host: "a", port: 1))])
        talk.machine.resolved(1, addresses: 1, now: talk.now)
        #expect(talk.actions() == [.connect(link: 1, address: 0)])
        talk.machine.connected(1, now: talk.now)
        let request = talk.connectRequest()
        #expect(request?.session == SessionID.none)
        #expect(request?.timeoutMilliseconds == 9_000)
        #expect(request?.password == [UInt8](repeating: 0, count: 16))
        #expect(request?.readOnly == false)
        talk.accept(timeout: 6_000)
        #expect(talk.actions() == [.changed(.connected)])
        #expect(talk.machine.timeoutMilliseconds == 6_000)
        #expect(
            talk.machine.identity == SessionIdentity(session: Conversation.session, password: Conversation.password))
    }

    @Test("The client tries every address of a host before the next host, and every host before it backs off")
    func addressesThenHosts() throws {
        var talk = try Conversation("a:1,b:2")
        talk.start()
        guard case .resolve(1, let first) = talk.actions().first else { return #expect(Bool(false)) }
        talk.machine.resolved(1, addresses: 2, now: talk.now)
        guard case .connect(1, let one) = talk.actions().first else { return #expect(Bool(false)) }
        talk.machine.connectionLost(1, reason: "refused", now: talk.now)
        #expect(talk.actions() == [.connect(link: 2, address: 1 - one)])
        talk.machine.connectionLost(2, reason: "refused", now: talk.now)
        guard case .resolve(2, let second) = talk.actions().first else { return #expect(Bool(false)) }
        #expect(Set([first.host, second.host]) == ["a", "b"])
        talk.machine.resolutionFailed(2, reason: "unknown", now: talk.now)
        // A whole round failed: a pause of 25 to 50 ms.
        #expect(talk.actions().isEmpty)
        let pause = talk.machine.nextDeadline.milliseconds(since: talk.now)
        #expect((25...50).contains(pause))
        talk.pass(pause)
        #expect(talk.actions() == [.resolve(attempt: 3, first)])
    }

    @Test("A server that does not answer the handshake is abandoned after its share of the session timeout")
    func handshakeTimeout() throws {
        var talk = try Conversation("a:1,b:2,c:3")
        talk.start()
        talk.openConnection()
        talk.pass(2_999)
        #expect(talk.actions() == [.check(id: 0, nil)])
        talk.pass(1)
        let actions = talk.actions()
        #expect(actions.first == .disconnect(link: 1))
        guard case .resolve(2, _)? = actions.last else { return #expect(Bool(false)) }
    }

    @Test("A DNS lookup that times out counts as a failed attempt, and its late result is ignored")
    func slowResolution() throws {
        var talk = try Conversation("a:1,b:2")
        talk.start()
        _ = talk.actions()
        talk.pass(4_500)
        guard case .resolve(2, _)? = talk.actions().first else { return #expect(Bool(false)) }
        talk.machine.resolved(1, addresses: 3, now: talk.now)
        #expect(talk.actions().isEmpty)
        #expect(talk.machine.isResolving(2))
    }

    @Test("A client without a session at its connect timeout ends as unreachable and reports the last failure")
    func unreachable() throws {
        var talk = try Conversation("a:1", { $0.connectTimeoutMilliseconds = 1_000 })
        talk.start()
        while talk.machine.end == nil, talk.time < 10_000 {
            for action in talk.actions() {
                if case .resolve(let attempt, _) = action {
                    talk.machine.resolutionFailed(attempt, reason: "no such host", now: talk.now)
                }
            }
            talk.pass(10)
        }
        #expect(talk.machine.end?.cause == .unreachable)
        #expect(talk.machine.end?.reason.contains("no such host") == true)
        #expect((2_000...2_010).contains(talk.time))
    }

    @Test("A connection that is lost at any byte of the connect response leads to an attempt at the next host")
    func cutHandshake() throws {
        var writer = ByteWriter()
        writer.writeConnectFrame(
            ConnectResponse(
                timeoutMilliseconds: 9_000, session: Conversation.session, password: Conversation.password,
                readOnly: false))
        for length in 0..<writer.count {
            var talk = try Conversation("a:1,b:2")
            talk.start()
            talk.openConnection()
            talk.receive(Array(writer.bytes[..<length]))
            #expect(talk.actions().isEmpty)
            talk.lose()
            guard case .resolve(2, _)? = talk.actions().first else {
                Issue.record("no attempt after \(length) bytes")
                continue
            }
        }
    }

    @Test("A connect response that arrives byte by byte establishes the session")
    func bytewise() throws {
        var writer = ByteWriter()
        writer.writeConnectFrame(
            ConnectResponse(
                timeoutMilliseconds: 9_000, session: Conversation.session, password: Conversation.password,
                readOnly: false))
        var talk = try Conversation()
        talk.start()
        talk.openConnection()
        for byte in writer.bytes { talk.receive([byte]) }
        #expect(talk.actions() == [.changed(.connected)])
    }

    @Test("An error reply in place of the connect response drops the connection but does not end the client")
    func garbageHandshake() throws {
        var talk = try Conversation("a:1,b:2")
        talk.start()
        talk.openConnection()
        talk.refuse(0, .systemError)
        #expect(talk.actions().first == .disconnect(link: 1))
        #expect(talk.machine.end == nil)
    }

    @Test("After a lost connection, the client reconnects at once with its session id, password and last zxid")
    func reattaches() throws {
        var talk = try Conversation()
        talk.establish()
        let id = try talk.submit(.sync(path: "/"))
        talk.reply(1, zxid: 77, .path("/"), to: .sync)
        #expect(talk.actions() == [.complete(id, .reply(.path("/")))])
        talk.time += 2_000
        talk.lose()
        let actions = talk.actions()
        #expect(actions.first == .changed(.suspended))
        guard case .resolve(let attempt, _)? = actions.last else { return #expect(Bool(false)) }
        talk.machine.resolved(attempt, addresses: 1, now: talk.now)
        talk.machine.connected(talk.machine.currentLink, now: talk.now)
        let request = talk.connectRequest()
        #expect(request?.session == Conversation.session)
        #expect(request?.password == Conversation.password)
        #expect(request?.lastZxidSeen == Zxid(rawValue: 77))
        talk.accept()
        #expect(talk.actions().statuses == [.reconnected])
    }

    @Test("The client backs off for up to a second when a server keeps accepting and dropping its connection")
    func flapping() throws {
        var talk = try Conversation()
        talk.establish()
        var pauses: [Int64] = []
        for _ in 0..<6 {
            talk.lose()
            let before = talk.time
            talk.openConnection()
            pauses.append(talk.time - before)
            talk.accept()
        }
        #expect(pauses[5] > 400)
        #expect(pauses.allSatisfy { $0 <= 1_001 })
    }

    @Test("A connect response with a timeout of 0 ends the session as expired")
    func expiredOnReconnect() throws {
        var talk = try Conversation()
        talk.establish()
        talk.reconnect()
        talk.accept(timeout: 0, session: .none)
        let actions = talk.actions()
        #expect(actions.first == .disconnect(link: talk.machine.currentLink - 1))
        #expect(talk.machine.end?.cause == .expired)
        #expect(throws: RequestFailure.self) { try talk.submit(.ping) }
    }

    @Test("A connect response with a different session id ends the session as expired")
    func otherSession() throws {
        var talk = try Conversation()
        talk.establish()
        talk.reconnect()
        talk.accept(session: SessionID(rawValue: 99))
        #expect(talk.machine.end?.cause == .expired)
    }

    @Test("Resuming a session sends its id and password, and ends as expired if the server no longer has it")
    func resumed() throws {
        let identity = SessionIdentity(session: Conversation.session, password: Conversation.password)
        var talk = try Conversation("a:1", { $0.resumed = identity })
        talk.start()
        let request = talk.openConnection()
        #expect(request?.session == identity.session)
        #expect(request?.password == identity.password)
        var gone = talk
        talk.accept()
        #expect(talk.actions().statuses == [.connected] || talk.machine.status == .connected)
        gone.accept(timeout: 0, session: .none)
        #expect(gone.machine.end?.cause == .expired)
    }

    @Test("Late events from an abandoned connection are ignored")
    func staleNews() throws {
        var talk = try Conversation()
        talk.establish()
        let old = talk.machine.currentLink
        talk.reconnect()
        talk.accept()
        _ = talk.actions()
        talk.machine.connectionLost(old, reason: "late", now: talk.now)
        talk.machine.received(old, [0, 0, 0, 1, 9].span, now: talk.now)
        talk.machine.connected(old, now: talk.now)
        #expect(talk.actions().isEmpty)
        #expect(talk.machine.status == .reconnected)
    }
}

private func at(_ milliseconds: Int64) -> Instant { Instant(milliseconds: milliseconds) }

struct ServerSelectorTests {
    @Test("Returning to the previous server is one short attempt, followed by a full round without backoff")
    func returning() throws {
        var servers = ServerSelector(try ConnectString("a:1,b:1").hosts, usesTLS: false, seed: 1)
        let first = servers.nextHost(now: at(0))
        servers.lost(afterMilliseconds: 1_000, mayReturn: true)
        for (isFirst, limit) in [(true, 500), (false, 4_500), (true, 4_500)] as [(Bool, Int64)] {
            #expect(servers.nextDelayMilliseconds() == 0)
            #expect((servers.nextHost(now: at(0)) == first) == isFirst)
            #expect(
                servers.deadline(timeoutMilliseconds: 9_000, hasSession: true, isResolved: true, now: at(0))
                    == at(limit))
            servers.attemptFailed()
        }
        #expect(servers.nextDelayMilliseconds() > 0)
    }
}
