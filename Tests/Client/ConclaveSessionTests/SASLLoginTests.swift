import ConclaveCore
import ConclaveIdentity
import ConclaveSession
import ConclaveWire
import Testing

@Suite("Logging in")
struct SASLLoginTests {
    private let bob = Login(user: "bob", password: "secret")
    private let server = DigestMD5(.clients, nonce: "n")

    /// Up to the client's response, with a request that waits.
    private func challenged() throws -> (talk: Conversation, confirmation: [UInt8]) {
        var talk = try Conversation("a:1") { $0.login = bob }
        talk.start()
        talk.openConnection()
        talk.accept()
        try talk.submit(.sync(path: "/"))
        #expect(talk.requests().map(\.request) == [.sasl(token: [])])
        talk.reply(1, .token(server.challenge), to: .sasl)
        let sent = talk.requests()
        guard sent.count == 1, case .sasl(let response) = sent[0].request else { throw SecurityError("\(sent)") }
        return (talk, try server.verify(response, among: [bob]).confirmation)
    }

    @Test("During a SASL login, no request is sent until the server has proven that it knows the password")
    func order() throws {
        var (talk, confirmation) = try challenged()
        #expect(talk.machine.status == .connecting)
        talk.reply(2, .token(confirmation), to: .sasl)
        #expect(talk.machine.status == .connected)
        #expect(talk.requests().map(\.request) == [.sync(path: "/")])
    }

    @Test(
        "The session ends as authenticationFailed if the server does not prove that it knows the password",
        arguments: [nil, [], Array("rspauth=0".utf8)])
    func impostor(token: [UInt8]?) throws {
        var talk = try challenged().talk
        talk.reply(2, .token(token), to: .sasl)
        #expect(talk.machine.end?.cause == .authenticationFailed)
        #expect(talk.requests() == [])
    }

    @Test("A SASL login starts again from the beginning after a lost connection")
    func lost() throws {
        var talk = try challenged().talk
        talk.reconnect()
        talk.accept()
        #expect(talk.requests().map(\.request) == [.sasl(token: [])])
    }

    @Test(
        "A Kerberos login succeeds only if the server has proven its identity before its final reply",
        arguments: [false, true])
    func kerberos(isProven: Bool) throws {
        var talk = try Conversation("a:1") { $0.usesKerberos = true }
        talk.start()
        talk.openConnection()
        talk.accept()
        let link = talk.machine.currentLink
        #expect(talk.actions() == [.kerberos(link: link, host: "a", token: [])])
        talk.machine.stepped(link - 1, .failed("of an earlier connection"), now: talk.now)
        talk.machine.stepped(link, isProven ? .sendLast([1]) : .send([1]), now: talk.now)
        #expect(talk.requests().map(\.request) == [.sasl(token: [1])])
        talk.reply(1, .token(nil), to: .sasl)
        guard isProven else { return #expect(talk.machine.end?.cause == .authenticationFailed) }
        #expect(talk.machine.status == .connected)
        talk.reconnect()
        talk.accept()
        talk.machine.stepped(talk.machine.currentLink, .failed("no ticket at the moment"), now: talk.now)
        #expect(talk.machine.status == .suspended)
    }

    @Test(
        "A first Kerberos login without a ticket ends the session, unless the cause is an outage of the KDC",
        arguments: [false, true])
    func noTicket(isOutage: Bool) throws {
        var talk = try Conversation("a:1") { $0.usesKerberos = true }
        talk.start()
        talk.openConnection()
        talk.accept()
        talk.machine.stepped(talk.machine.currentLink, isOutage ? .outage("no KDC") : .failed("no key"), now: talk.now)
        #expect(talk.machine.end?.cause == (isOutage ? nil : .authenticationFailed))
    }
}
