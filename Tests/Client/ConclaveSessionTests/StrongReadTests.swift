import ConclaveCore
import ConclaveSession
import ConclaveWire
import Testing

struct StrongReadTests {
    private static let read = ClientRequest.exists(path: "/a", watch: false)

    @Test("A strong read is preceded by a sync, also if it was queued while disconnected", arguments: [false, true])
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

    @Test("A strong read whose sync is refused fails with that error, and its data is discarded")
    func refused() throws {
        var talk = try Conversation()
        talk.establish()
        let id = try talk.machine.submit(Self.read, isLatest: true, now: talk.now)
        let sent = talk.requests()
        talk.refuse(sent[0].xid, .notReadOnly)
        talk.reply(sent[1].xid, .stat(.sample), to: .exists)
        #expect(talk.actions().completions == [.complete(id, .refused(.notReadOnly))])
    }

    @Test("An oversized strong read sends no sync, and a strong read that loses its connection fails only once")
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
