import ConclaveCore
import ConclaveSession
import ConclaveWire
import Testing

struct StrongReadTests {
    private static let read = ClientRequest.exists(path: "/a", watch: false)

    @Test("A sync goes in front of the read, also of one that has waited for a connection", arguments: [false, true])
    func together(waits: Bool) throws {
        var talk = try Conversation()
        talk.establish()
        if waits { talk.reconnect() }
        let id = try talk.machine.submit(Self.read, isLatest: true, now: talk.now)
        if waits { talk.accept() }
        let sent = talk.requests()
        try #require(sent.map(\.request) == [.sync(path: "/"), Self.read])
        talk.reply(sent[0].xid, .path("/"), to: .sync)
        talk.reply(sent[1].xid, .stat(.sample), to: .exists)
        #expect(talk.actions().completions == [.complete(id, .reply(.stat(.sample)))])
    }

    @Test("If the sync is refused, nobody sees what was read")
    func refused() throws {
        var talk = try Conversation()
        talk.establish()
        let id = try talk.machine.submit(Self.read, isLatest: true, now: talk.now)
        let sent = talk.requests()
        talk.refuse(sent[0].xid, .notReadOnly)
        talk.reply(sent[1].xid, .stat(.sample), to: .exists)
        #expect(talk.actions().completions == [.complete(id, .refused(.notReadOnly))])
    }

    @Test("A read that is too long leaves no sync behind, and a lost one fails once")
    func failures() throws {
        var talk = try Conversation { $0.maximumFrameBytes = 100 }
        talk.establish()
        let long = ClientRequest.getACL(path: NodePath(String(repeating: "/a", count: 100)))
        #expect(throws: RequestFailure.self) { try talk.machine.submit(long, isLatest: true, now: talk.now) }
        #expect(talk.requests().isEmpty && talk.machine.sentCount == 0)
        let id = try talk.machine.submit(Self.read, isLatest: true, now: talk.now)
        talk.lose()
        #expect(talk.actions().completions == [.lost(id)])
    }
}
