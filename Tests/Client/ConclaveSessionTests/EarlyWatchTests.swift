import ConclaveCore
import ConclaveSession
import ConclaveWire
import Testing

@Suite("Watches that accept the announcement of a release") struct EarlyWatchTests {
    private func armEarly(_ talk: inout Conversation) throws -> WatcherID {
        let watcher = talk.machine.takeWatcherID()
        let interest = WatchInterest(.existence, at: "/l/a", watcher: watcher, isEarly: true)
        _ = try talk.machine.submit(.watchEarly(path: "/l/a"), watching: interest, now: talk.now)
        let sent = talk.requests()
        talk.reply(try #require(sent.last).xid, .stat(.sample), to: .exists)
        _ = talk.actions()
        return watcher
    }

    @Test(
        "An announcement reaches only the watcher that asked, and the session's other watchers get the committed event",
        arguments: [(WatcherKind.data, "/l/a"), (.persistent, "/l/a"), (.recursive, "/l")])
    func onlyAskers(kind: WatcherKind, path: String) throws {
        var talk = try Conversation()
        talk.establish()
        let (ordinary, early) = (try talk.arm(kind, path), try armEarly(&talk))
        talk.event(.deleted, "/l/a", zxid: 5, isEarly: true)
        #expect(talk.actions().fired == [.fire(early, WatchEvent(.deleted, path: "/l/a", zxid: Zxid(rawValue: 5)))])
        talk.event(.deleted, "/l/a", zxid: 6)
        #expect(talk.actions().fired == [.fire(ordinary, WatchEvent(.deleted, path: "/l/a", zxid: Zxid(rawValue: 6)))])
    }

    @Test("An early watch fires for the committed change if the server announces nothing")
    func withoutAnnouncement() throws {
        var talk = try Conversation()
        talk.establish()
        let early = try armEarly(&talk)
        talk.event(.deleted, "/l/a", zxid: 6)
        #expect(talk.actions().fired == [.fire(early, WatchEvent(.deleted, path: "/l/a", zxid: Zxid(rawValue: 6)))])
    }

    @Test("After an announcement, a session has no watch to remove, and asks its next server for the announced state")
    func afterwards() throws {
        var talk = try Conversation()
        talk.establish()
        let early = try armEarly(&talk)
        talk.event(.deleted, "/l/a", zxid: 5, isEarly: true)
        talk.machine.drop(early, now: talk.now)
        #expect(talk.requests().isEmpty && talk.machine.watcherCount == 0)
        #expect(talk.reconnect()?.lastZxidSeen == Zxid(rawValue: 5))
    }
}
