import ConclaveCore
import ConclaveSession
import ConclaveWire
import Testing

/// A client leaves a server that holds its pings back, but never because its link is slow. The timeout is 9 s.
struct LaggingServerTests {
    private var talk: Conversation
    private var unanswered: [SentFrame] = []

    init() throws { talk = try Self.connect(to: "a:1,b:1") }

    private static func connect(to servers: String) throws -> Conversation {
        var talk = try Conversation(servers)
        talk.establish()
        try talk.submit(.exists(path: "/a", watch: false))
        talk.confirm()
        talk.refuse(try #require(talk.requests().first).xid, .noNode)
        return talk
    }

    /// Runs `step` every 100 ms, and returns after how many milliseconds the client left; `nil` if it stayed for 30 s.
    private mutating func play(_ step: (inout Self, _ time: Int64) throws -> Void) rethrows -> Int64? {
        for time in stride(from: Int64(100), through: 30_000, by: 100) {
            talk.pass(100)
            if talk.actions().statuses.contains(.suspended) { return time }
            unanswered += talk.requests()
            try step(&self, time)
        }
        return nil
    }

    private mutating func answer(where isMeant: (SentFrame) -> Bool) {
        guard let index = unanswered.firstIndex(where: isMeant) else { return }
        let xid = unanswered.remove(at: index).xid
        if xid == ReservedXid.ping { talk.reply(xid) } else { talk.refuse(xid, .noNode) }
    }

    @Test(
        "Events and reads do not keep a client at a server that answers no ping, unless it has no other",
        arguments: [("a:1,b:1", Int64?(6_600)), ("a:1", nil)])
    mutating func reads(servers: String, expected: Int64?) throws {
        talk = try Self.connect(to: servers)
        let left = try play { test, _ in
            test.talk.event(.dataChanged, "/a")
            test.answer { $0.xid == ReservedXid.heartbeat }
            test.answer { $0.xid > 0 }
            try test.talk.submit(.exists(path: "/a", watch: false))
        }
        #expect(left == expected)
    }

    @Test("A client leaves once its pings wait too long, although each is answered", arguments: [3_500, 5_000])
    mutating func latePings(lag: Int64) {
        let left = play { test, time in
            test.answer { $0.xid == ReservedXid.heartbeat }
            // Pings leave every 2 s. The first is on time, so that the server is never silent for too long.
            let isDue = time == 3_900 || time >= 4_000 + lag && (time - lag) % 2_000 == 0
            if isDue { test.answer { $0.xid == ReservedXid.ping } }
        }
        #expect(left == (lag == 3_500 ? nil : 8_600))
    }

    @Test("A client stays while a flood of events delays all replies, even if a heartbeat then overtakes a ping")
    mutating func flood() {
        let left = play { test, time in
            test.talk.event(.dataChanged, "/a")
            guard time % 12_000 == 0 else { return }
            test.answer { $0.xid == ReservedXid.heartbeat }
            while !test.unanswered.isEmpty { test.answer { _ in true } }
        }
        #expect(left == nil)
    }

    @Test("The late replies to a stream of writes do not keep a client at a server that has read its pings")
    mutating func writes() throws {
        let left = try play { test, time in
            try test.talk.submit(.delete(path: "/a", version: -1))
            test.answer { $0.xid == ReservedXid.heartbeat }
            if time % 1_000 == 0, let index = test.unanswered.firstIndex(where: { $0.xid > 0 }) {
                test.talk.reply(test.unanswered.remove(at: index).xid)
            }
        }
        #expect(left == 6_500)
    }

    @Test("A client stays while the replies to its earlier requests keep arriving ahead of its ping")
    mutating func longTransfer() throws {
        for _ in 0..<8 { try talk.submit(.exists(path: "/a", watch: false)) }
        let left = play { test, time in
            guard time % 3_000 == 0 || time > 24_000 else { return }
            while time > 24_000, !test.unanswered.isEmpty { test.answer { _ in true } }
            test.answer { _ in true }
        }
        #expect(left == nil)
    }

    @Test("A client stays while one long reply trickles in ahead of its ping")
    mutating func longReply() throws {
        try talk.submit(.getData(path: "/a", watch: false))
        talk.receive([0, 1, 0, 0])
        let left = play { test, _ in test.talk.receive([UInt8](repeating: 0, count: 100)) }
        #expect(left == nil)
    }
}
