import ConclaveCore
import ConclaveWire
import Testing
import WireFixtures

struct LoginAnnouncementTests {
    @Test(
        "A client announces that it has no login only after it has connected to a Conclave server",
        arguments: [true, false])
    func announcement(isConclave: Bool) throws {
        var conversation = try Conversation()
        conversation.establish()
        try conversation.submit(.delete(path: "/a", version: -1))
        conversation.reply(try #require(conversation.requests().first).xid)
        conversation.confirm(isConclave)
        for _ in 1...2 {
            let request = conversation.reconnect()
            #expect(request?.announcesNoLogin == isConclave)
            conversation.accept()
            _ = (conversation.actions(), conversation.requests())
        }
    }
}
