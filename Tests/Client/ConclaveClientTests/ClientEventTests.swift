import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import TestFixtures
import TestLanes
import Testing
import VirtualTime

/// The events that a client reports about its session.
@Suite("Client events", .virtual)
struct ClientEventTests {
    @Test("A client reports the lost connection, failed attempts and reconnection when its server restarts", .live)
    func killedServer() async throws {
        let quorum = try await LocalQuorum.start(servers: 1)
        let recorder = ClientRecorder()
        let client = try await ZooKeeperClient.connect(to: quorum.connectString, options: recorder.options)
        let session = client.sessionID
        try await quorum.kill(1)
        await recorder.until(.attemptFailed)
        try await quorum.restart(1)
        await recorder.until(.reconnected)
        await client.close()
        let events = recorder.events.values
        let kinds = events.map(\.kind)
        #expect(Array(kinds.prefix(4)) == [.connecting, .connected, .connectionLost, .connecting])
        #expect(kinds.last == .closed && kinds.count { $0 == .closed } == 1)
        #expect(events[0] == ClientEvent(.connecting, server: quorum.connectString))
        #expect(events[1] == ClientEvent(.connected, server: quorum.connectString, session: session))
        let loss = events[2]
        #expect(loss.server == quorum.connectString && loss.session == session && loss.reason?.isEmpty == false)
        #expect(loss.level == .warning)
        let again = try #require(events.first { $0.kind == .reconnected })
        #expect(again == ClientEvent(.reconnected, server: quorum.connectString, session: session))
        await quorum.stop()
    }

    @Test("A session that the server expires is reported as expired, and no event follows")
    func expired() async throws {
        try await TestServer.run { server in
            let recorder = ClientRecorder()
            let client = try await ZooKeeperClient.connect(to: server.connectString, options: recorder.options)
            #expect(await server.expire(client.sessionID))
            await recorder.until(.expired)
            await client.close()
            let last = try #require(recorder.events.values.last)
            #expect(last.kind == .expired && last.session == client.sessionID && last.level == .error)
            #expect(recorder.kinds.count { $0 == .expired || $0 == .closed } == 1)
        }
    }

    @Test("Resuming a session with a wrong password fails as expired, and is reported before the call throws")
    func wrongPassword() async throws {
        try await TestServer.run { server in
            let owner = try await ZooKeeperClient.connect(to: server.connectString)
            let recorder = ClientRecorder()
            var options = recorder.options
            options.resume = SessionTicket(session: owner.sessionID, password: [UInt8](repeating: 7, count: 16))
            let chosen = options
            let error = await LostConnectionTests.error {
                _ = try await ZooKeeperClient.connect(to: server.connectString, options: chosen)
            }
            #expect(error?.code == .sessionExpired)
            #expect(recorder.kinds == [.connecting, .expired])
            await owner.close()
        }
    }

    @Test("Refused credentials end the client with an authenticationFailed event that omits the secret")
    func refusedCredentials() async throws {
        try await TestServer.run { server in
            let recorder = ClientRecorder()
            let client = try await ZooKeeperClient.connect(to: server.connectString, options: recorder.options)
            let error = await LostConnectionTests.error {
                try await client.authenticate(Credential(scheme: "odd", secret: Array("hunter2".utf8)))
            }
            #expect(error?.code == .authenticationFailed)
            await client.close()
            #expect(recorder.kinds == [.connecting, .connected, .authenticationFailed])
            #expect(!recorder.events.values.contains { "\($0)".contains("hunter2") })
            #expect(recorder.ended.values.map(\.name) == ["authenticate"])
            #expect(recorder.ended.values.first?.error?.code == .authenticationFailed)
        }
    }

    @Test("If no server listens, the client reports failed attempts with a reason, then one unreachable event")
    func unreachable() async throws {
        let port = try testNetwork.listen { $0.cut() }
        port.close()
        let recorder = ClientRecorder()
        var options = recorder.options
        options.connectTimeout = .milliseconds(200)
        let chosen = options
        let error = await LostConnectionTests.error {
            _ = try await ZooKeeperClient.connect(to: port.connectString, options: chosen)
        }
        #expect(error?.code == .unreachable)
        let events = recorder.events.values
        #expect(events.first?.description == "connecting to \(port.connectString)")
        let failure = try #require(events.first { $0.kind == .attemptFailed })
        #expect(failure.server == port.connectString && failure.reason?.isEmpty == false)
        #expect(events.last?.kind == .unreachable && events.count { $0.kind == .unreachable } == 1)
    }

    @Test("The client reports holdLapsed when its hold window closes, and holdRestored after a write is answered")
    func holdWindow() async throws {
        try await TestServer.run { server in
            let recorder = ClientRecorder()
            var options = recorder.options
            options.sessionTimeout = .seconds(30)
            // Closes half a second after each answered write; pings are rare.
            options.holdMargin = .milliseconds(29_500)
            let client = try await ZooKeeperClient.connect(to: server.connectString, options: options)
            await recorder.until(.holdLapsed)
            // An answer that took too long opens nothing.
            while !recorder.kinds.contains(.holdRestored), !Task.isCancelled {
                _ = try await client.setData(at: "/", to: [])
            }
            await client.close()
            #expect(Array(recorder.kinds.prefix(4)) == [.connecting, .connected, .holdLapsed, .holdRestored])
            #expect(recorder.kinds.last == .closed)
        }
    }

    @Test("Slow instruments do not block calls, and receive every event before close returns", .live)
    func slowInstruments() async throws {
        // The instruments hold up a thread of Swift's pool. Not aside, where it would wait behind minutes of simulations.
        try await withTaskExecutorPreference(OwnThread()) { try await useSlowInstruments() }
    }

    private func useSlowInstruments() async throws {
        struct Slow: ClientInstruments {
            let gate: ThreadGate
            let heard: Heard<ClientEvent.Kind>

            func happened(_ event: ClientEvent) {
                gate.wait()
                heard.put(event.kind)
            }
        }
        try await TestServer.run { server in
            let slow = Slow(gate: ThreadGate(), heard: Heard())
            slow.gate.close()
            let client = try await ZooKeeperClient.connect(to: server.connectString, options: .init(instruments: slow))
            try await client.create("/a")
            #expect(slow.heard.values.isEmpty)
            async let closing: Void = client.close()
            await LostConnectionTests.wait(for: .closed, of: client)
            slow.gate.open()
            await closing
            #expect(slow.heard.values == [.connecting, .connected, .closed])
        }
    }

    @Test("Descriptions of events, calls and recipe steps escape control characters and stay on one line")
    func descriptions() {
        let event = ClientEvent(
            .connectionLost, server: "a\nb:1", session: SessionID(rawValue: 16), reason: "\u{1B}[2Jgone\r")
        #expect(event.description == "lost the connection to a^Jb:1, session 0x10: ^[[2Jgone^M")
        #expect(ClientCall("getData", path: "/a\u{2028}b").description == "getData: /a\u{FFFD}b")
        #expect(RecipeStep(.hold, of: "lock", at: "/a\u{7}").description == "lock hold: /a^G")
        let grant = RecipeEvent(.granted, of: "lock", at: "/a\n", after: .milliseconds(12), token: 7)
        #expect(grant.description == "acquired the lock at /a^J after 12 ms, token 7")
        #expect(
            RecipeEvent(.lost, of: "lock", at: "/a", reason: "gone\n").description == "lost the lock at /a: gone^J")
        #expect("\(grant.kind) \(event.kind) \(RecipeStep.Kind.hold)" == "granted connectionLost hold")
    }
}
