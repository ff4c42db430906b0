import ConclaveCore
import ConclaveSession
import ConclaveWire
import Testing

/// When an answered ping extends the hold window, for each kind of server.
@Suite struct HoldWindowTests {
    /// The end of a window that counts from a moment, with the timeout of ``Conversation``.
    private func end(from milliseconds: Int64) -> Instant { Instant(milliseconds: milliseconds + 8_550) }

    // MARK: The ping confirmation request

    @Test(
        "The client asks once per connection whether the server confirms pings, ahead of its first request or ping",
        arguments: [nil, Int64(450)])
    func question(margin: Int64?) throws {
        var talk = try Conversation("a:1", { $0.holdMarginMilliseconds = margin })
        talk.establish()
        #expect(talk.requests().isEmpty && talk.questions == 0)
        try talk.submit(.getData(path: "/a", watch: false))
        try talk.submit(.delete(path: "/a", version: -1))
        var bytes: [UInt8] = []
        talk.machine.takeOutput(into: &bytes)
        #expect(talk.xids(bytes) == [ReservedXid.confirmation, 1, 2])
        try talk.submit(.delete(path: "/c", version: -1))
        _ = talk.requests()
        #expect(talk.questions == 0)
        talk.reconnect()
        talk.accept()
        talk.pass(2_000)
        #expect(talk.requests().map(\.request) == [.ping])
        #expect(talk.questions == 1)
    }

    @Test(
        "A closing or read-only client never asks whether pings may extend its locks, and a set margin needs no answer")
    func noQuestion() throws {
        var talk = try Conversation()
        talk.establish()
        talk.machine.close(now: talk.now)
        #expect(talk.requests().map(\.request) == [.closeSession] && talk.questions == 0)
        talk = try Conversation("a:1", { $0.allowsReadOnly = true })
        talk.start()
        talk.openConnection()
        talk.accept(readOnly: true)
        talk.pass(2_000)
        #expect(talk.requests().count == 1 && talk.questions == 0)
        talk = try Conversation("a:1", { $0.holdMarginMilliseconds = 450 })
        talk.establish()
        talk.pass(2_000)
        #expect(talk.requests().count == 1 && talk.questions == 1)
        talk.reply(ReservedXid.ping)
        #expect(talk.machine.validUntil == end(from: 3_000))
    }

    @Test("Requests continue after any or no reply to the ping confirmation, but an unsolicited reply disconnects")
    func anyAnswer() throws {
        var talk = try Conversation("a:1", { $0.requestTimeoutMilliseconds = 500 })
        for code in [ZooKeeperError.Code.noNode, .noAuth, .unimplemented, .ok, nil] {
            if talk.machine.status == .connecting { talk.establish() } else { talk.reconnect(); talk.accept() }
            _ = talk.actions()
            let id = try talk.submit(.delete(path: "/a", version: -1))
            let xid = try #require(talk.requests().last?.xid)
            if let code { talk.refuse(ReservedXid.confirmation, code) }
            talk.reply(xid)
            talk.pass(600)
            #expect(talk.actions() == [.done(id)])
        }
        talk.confirm()
        let link = talk.machine.currentLink
        talk.confirm()
        #expect(talk.actions().contains(.disconnect(link: link)))
    }

    // MARK: The effect of ping confirmation

    @Test("Once the server says that it confirms pings, earlier and later ping replies extend the hold window")
    func confirmed() throws {
        var talk = try Conversation()
        talk.establish()
        talk.pass(2_000)
        _ = talk.requests()
        talk.reply(ReservedXid.ping)
        #expect(talk.machine.validUntil == end(from: 1_000))
        talk.confirm()
        #expect(talk.machine.validUntil == end(from: 3_000))
        talk.pass(2_000)
        talk.reply(ReservedXid.ping)
        #expect(talk.machine.validUntil == end(from: 5_000))
    }

    @Test("Without ping confirmation, a ping extends the hold window only after a reply to a request sent 2 s later")
    func unconfirmed() throws {
        var talk = try Conversation()
        talk.establish()
        talk.pass(2_000)
        _ = talk.requests()
        talk.confirm(false)
        talk.reply(ReservedXid.ping)
        #expect(talk.machine.validUntil == end(from: 1_000))
        // Sent 1,999 ms after the answer, and 2,000 ms.
        talk.pass(1_999)
        try talk.submit(.delete(path: "/a", version: -1))
        talk.reply(1)
        #expect(talk.machine.validUntil == end(from: 1_000))
        talk.pass(1)
        try talk.submit(.delete(path: "/b", version: -1))
        talk.reply(2)
        #expect(talk.machine.validUntil == end(from: 3_000))
    }

    @Test("A reconnection keeps the hold window, but pings do not extend it at once until the new server confirms")
    func moved() throws {
        var talk = try Conversation()
        talk.establish()
        talk.pass(2_000)
        _ = talk.requests()
        talk.reply(ReservedXid.ping)
        talk.confirm()
        talk.lose()
        #expect(talk.machine.validUntil == end(from: 3_000))
        talk.openConnection()
        let asked = talk.time
        talk.accept()
        #expect(talk.machine.validUntil == end(from: asked))
        talk.pass(2_000)
        talk.reply(ReservedXid.ping)
        #expect(talk.machine.validUntil == end(from: asked))
    }

    // MARK: The rule

    /// An Apache follower answers by itself and tells its leader of sessions every half tick, until it dies.
    @Test("With random pings and a dying Apache follower, the hold window closes before the session expires")
    func model() throws {
        var random = SeededRandom(seed: 1)
        var leastShare = 100
        for _ in 0..<50_000 {
            let timeout = Int64.random(in: 400...40_000, using: &random)
            let halfTick = Int64.random(in: 10...(min(timeout / 2, 4_000) / 2), using: &random)
            let delay = Int64.random(in: 0...(timeout / 20), using: &random)
            let end = Int64.random(in: 0...(4 * timeout), using: &random)
            var window = HoldWindow(marginMilliseconds: nil)
            window.connected(timeoutMilliseconds: Int32(timeout))
            window.proved(sentAt: Instant(milliseconds: 0))
            var (sentAt, heardAt, report): (Int64, Int64, Int64) = (
                0, 0, Int64.random(in: 0..<halfTick, using: &random)
            )
            var isTold = true
            while true {
                let rest = random.next() % 8 == 0 ? timeout * 9 / 10 : timeout / 3
                sentAt += Int64.random(in: 1...rest, using: &random)
                let arrival = sentAt + Int64.random(in: 0...delay, using: &random)
                // The leader asks the follower, which tells of everything that has come by then.
                while report < min(arrival, end) {
                    if !isTold { (heardAt, isTold) = (report, true) }
                    report += halfTick
                }
                guard arrival < end, arrival < heardAt + timeout else { break }
                isTold = false
                window.answered(
                    sentAt: Instant(milliseconds: sentAt),
                    now: Instant(milliseconds: arrival + Int64.random(in: 0...delay, using: &random)))
            }
            let until = window.validUntil.milliseconds
            try #require(until <= heardAt + timeout, "timeout \(timeout), half a tick \(halfTick), end \(end)")
            leastShare = min(leastShare, Int(until * 100 / (heardAt + timeout)))
        }
        // An empty window would be trivially safe, so check that the window is never empty.
        #expect(leastShare > 0)
    }
}

extension Conversation {
    /// The numbers of the requests in some output.
    fileprivate func xids(_ bytes: [UInt8]) -> [Int32] {
        var reader = ByteReader(bytes)
        var xids: [Int32] = []
        while let frame = try? reader.readBuffer() {
            var header = ByteReader(frame)
            if let xid = try? header.readInt32() { xids.append(xid) }
        }
        return xids
    }
}
