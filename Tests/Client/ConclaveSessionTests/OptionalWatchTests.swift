import ConclaveCore
import ConclaveSession
import ConclaveWire
import Testing

@Suite("Optional and shared watches") struct OptionalWatchTests {
    @Test(
        "An optional recursive watch is not set on a path that has a child watch or a persistent watch",
        arguments: [(WatcherKind.children, false), (.persistent, false), (.data, true), (.recursive, true)])
    func givesWay(other: WatcherKind, isSent: Bool) throws {
        var talk = try Conversation()
        talk.establish()
        _ = try talk.arm(other, "/q")
        let watcher = talk.machine.takeWatcherID()
        let request = try? talk.machine.submitOptionalWatch(watcher, at: "/q", now: talk.now)
        #expect((request != nil) == isSent)
        #expect(talk.requests().map(\.request) == (isSent ? [.addWatch(path: "/q", mode: 1)] : []))
    }

    @Test("An optional watch ends with its connection, and is not restored")
    func endsWithConnection() throws {
        var talk = try Conversation()
        talk.establish()
        let watcher = talk.machine.takeWatcherID()
        _ = try talk.machine.submitOptionalWatch(watcher, at: "/q", now: talk.now)
        let sent = talk.requests()
        talk.reply(try #require(sent.last).xid, to: .addWatch)
        talk.lose()
        #expect(talk.actions().contains(.endWatch(watcher, .connectionLoss)))
        #expect(talk.machine.watcherCount == 0)
    }

    @Test("A shared existence watch sets no server watch beside a recursive watch, and fires on that watch's event")
    func sharedExistence() throws {
        var talk = try Conversation()
        talk.establish()
        _ = try talk.arm(.recursive, "/q")
        let watcher = talk.machine.takeWatcherID()
        _ = try talk.machine.submitSharedExistenceWatch(watcher, at: "/q", now: talk.now)
        let sent = talk.requests()
        #expect(sent.map(\.request) == [.exists(path: "/q", watch: false)])
        talk.refuse(try #require(sent.last).xid, .noNode)
        talk.event(.created, "/q")
        #expect(talk.actions().fired.count == 2)
    }
}
