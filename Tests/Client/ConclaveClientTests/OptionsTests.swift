import ConclaveClient
import ConclaveCore
import ConclaveWire
import TestFixtures
import TestLanes
import Testing
import VirtualTime

/// Making and printing the values that a client is configured with.
@Suite("Options and secrets", .virtual)
struct OptionsTests {
    typealias Options = ZooKeeperClient.Options

    @Test("The client options use the documented limits for omitted arguments")
    func initialisers() {
        #expect(Options(sessionTimeout: .seconds(3)).sessionTimeout == .seconds(3))
        let both = Options(sessionTimeout: .seconds(3), credentials: [.digest(user: "a", password: "b")])
        #expect(both.sessionTimeout == .seconds(3) && both.credentials.count == 1)
        #expect(Options().maximumFrameBytes == Limits.clientRequest.value)
        #expect(Options().maximumAnswerBytes == Limits.clientAnswer.value)
        #expect(Options().maximumUnreadEventBytes == Limits.clientUnreadEvents.value)
        #expect(Options().maximumPendingRequests == Limits.clientRequests.value)
    }

    @Test("The full initialiser and the newer setters together change every client option from its default")
    func complete() {
        var options = Options(
            tls: .init(), sessionTimeout: .seconds(1), connectTimeout: .seconds(2),
            credentials: [.digest(user: "a", password: "b")], defaultACL: .readOnly, allowsReadOnly: true,
            holdMargin: .seconds(3),
            maximumFrameBytes: 4_000, maximumAnswerBytes: 5_000, maximumUnreadEventBytes: 6_000,
            requestTimeout: .seconds(7), maximumPendingRequests: 8,
            resume: SessionTicket(session: .none, password: []), instruments: ClientRecorder())
        // Released initialisers keep their signatures.
        options.sessionFile = "/run/shop/session"
        options.maximumWaitersPerPath = 9
        options.pingsOften = true
        options.replica = ReplicaHooks(isReady: { true }, loginEnded: { _ in }, warn: nil)
        options.awaitsFirstQuorum = true
        let (plain, chosen) = (Mirror(reflecting: Options()), Mirror(reflecting: options))
        #expect(plain.children.count == chosen.children.count)
        for (one, other) in zip(plain.children, chosen.children) {
            #expect("\(one.value)" != "\(other.value)", "\(one.label ?? "") has its default")
        }
    }

    @Test("Printing or dumping a ticket, a credential, the options or a client reveals no secret")
    func secrets() async throws {
        // As text, and as numbers: 122 is z.
        let secret = [UInt8](repeating: 122, count: 16)
        let credential = Credential(scheme: "digest", secret: secret)
        let ticket = SessionTicket(session: SessionID(rawValue: 0x10), password: secret)
        let options = Options(credentials: [credential], resume: ticket)
        func prints(_ value: Any) -> [String] {
            var dumped = ""
            dump(value, to: &dumped)
            return ["\(value)", String(reflecting: value), dumped]
        }
        for value in [credential, ticket, options, [options], (1, ticket), ["a": credential]] as [Any] {
            for text in prints(value) { #expect(!text.contains("122") && !text.contains("zzz"), "\(text)") }
        }
        #expect("\(ticket) \(credential)" == "0x10:… digest:…")
        let server = try FakeServer()
        defer { server.stop() }
        let (client, _) = try await server.client(chroot: "/shop") { $0.credentials = [credential] }
        #expect("\(client)" == "ZooKeeperClient(0x5000000000001, connected)")
        #expect(String(reflecting: client) == "\(client)")
        let parts = Mirror(reflecting: client).children.map { "\($0.label ?? "") \($0.value)" }
        #expect(parts == ["sessionID 0x5000000000001", "state connected", "chroot /shop"])
        for text in prints(client) { #expect(!text.contains("122") && !text.contains("zzz"), "\(text)") }
    }
}
