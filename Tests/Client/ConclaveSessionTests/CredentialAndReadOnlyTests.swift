import ConclaveCore
import ConclaveSession
import ConclaveWire
import Testing

@Suite struct CredentialAndReadOnlyTests {
    static let credential = SessionCredential(scheme: "digest", secret: Array("u:p".utf8))

    @Test("A credential is sent at once, completes on its reply, and is sent first on the next connection")
    func authenticate() throws {
        var talk = try Conversation()
        talk.establish()
        let id = try talk.machine.authenticate(Self.credential, now: talk.now)
        let auth = SentFrame(
            xid: ReservedXid.auth, request: .auth(scheme: "digest", credential: Self.credential.secret))
        #expect(talk.requests() == [auth])
        talk.reply(ReservedXid.auth)
        #expect(talk.actions() == [.done(id)])
        talk.lose()
        try talk.submit(.sync(path: "/"))
        talk.openConnection()
        talk.accept()
        #expect(talk.requests().first == auth)
    }

    @Test("An authenticate call survives a lost connection and completes with the reply on the next connection")
    func lostAnswer() throws {
        var talk = try Conversation()
        talk.establish()
        let id = try talk.machine.authenticate(Self.credential, now: talk.now)
        talk.reconnect()
        talk.accept()
        #expect(talk.actions().completions.isEmpty)
        talk.reply(ReservedXid.auth)
        #expect(talk.actions().completions == [.done(id)])
    }

    @Test("A refused credential ends the session, fails pending requests, and schedules no further attempt")
    func refused() throws {
        var talk = try Conversation("a:1,b:2", { $0.credentials = [Self.credential] })
        talk.start()
        talk.openConnection()
        talk.accept()
        let waiting = try talk.submit(.sync(path: "/"))
        talk.refuse(ReservedXid.auth, .authenticationFailed)
        #expect(talk.machine.end?.cause == .authenticationFailed)
        let completions = talk.actions().completions
        guard case .complete(waiting, .failed(let failure))? = completions.first else { return #expect(Bool(false)) }
        #expect(failure.code == .authenticationFailed)
        #expect(talk.machine.nextDeadline == .distantFuture)
    }

    @Test("A saslRequired reply ends the session as authenticationFailed")
    func saslRequired() throws {
        var talk = try Conversation()
        talk.establish()
        try talk.submit(.sync(path: "/"))
        talk.refuse(1, .saslRequired)
        #expect(talk.machine.end?.cause == .authenticationFailed)
    }

    @Test("A session refuses credentials beyond the limit on their number")
    func limit() throws {
        var talk = try Conversation()
        talk.establish()
        for _ in 0..<SessionCredential.limit { _ = try talk.machine.authenticate(Self.credential, now: talk.now) }
        #expect(throws: RequestFailure.self) { try talk.machine.authenticate(Self.credential, now: talk.now) }
    }

    @Test("The client disconnects from a read-only server unless allowsReadOnly is set")
    func readOnlyRefused() throws {
        var talk = try Conversation("a:1,b:2")
        talk.start()
        talk.openConnection()
        talk.accept(readOnly: true)
        #expect(talk.actions().first == .disconnect(link: 1))
        #expect(talk.machine.status == .connecting)
    }

    @Test("A read-only session has no hold window, probes other servers with backoff, and moves to a quorum")
    func readOnly() throws {
        var talk = try Conversation("a:1,b:2", { $0.allowsReadOnly = true })
        talk.start()
        #expect(talk.openConnection()?.readOnly == true)
        talk.accept(readOnly: true)
        #expect(talk.actions() == [.changed(.readOnly)])
        #expect(talk.machine.validUntil == .start)
        var other: HostAddress?
        for pause in [Int64(100), 200, 400] {
            talk.pass(pause - 1)
            #expect(talk.actions().isEmpty)
            talk.pass(1)
            guard case .probe(let host)? = talk.actions().first else { return #expect(Bool(false)) }
            #expect(other == nil || other == host)
            other = host
            talk.machine.probed(host, hasQuorum: false, now: talk.now)
        }
        talk.pass(800)
        _ = talk.actions()
        guard let other else { return }
        talk.machine.probed(other, hasQuorum: true, now: talk.now)
        let actions = talk.actions()
        #expect(actions.prefix(2) == [.disconnect(link: 1), .changed(.suspended)])
        guard case .resolve(let attempt, other)? = actions.last else { return #expect(Bool(false)) }
        talk.machine.resolved(attempt, addresses: 1, now: talk.now)
        talk.machine.connected(talk.machine.currentLink, now: talk.now)
        // A session that no quorum knows is not asked for again.
        #expect(talk.connectRequest()?.session == SessionID.none)
        talk.accept(session: SessionID(rawValue: 5))
        #expect(talk.machine.status == .connected)
        #expect(talk.machine.validUntil > .start)
    }

    @Test("A session established with a quorum keeps its id across a connection to a read-only server")
    func readOnlyBetween() throws {
        var talk = try Conversation("a:1,b:2", { $0.allowsReadOnly = true })
        talk.establish()
        talk.reconnect()
        talk.accept(readOnly: true)
        #expect(talk.machine.status == .readOnly)
        #expect(talk.reconnect()?.session == Conversation.session)
        talk.accept()
        #expect(talk.machine.status == .reconnected)
    }
}
