import ConclaveCore
import ConclaveSession
import ConclaveWire
import Testing

@Suite("Which answers extend the hold window") struct HoldWindowErrorCodeTests {
    private static let proofs: [ZooKeeperError.Code] = [.ok, .noNode, .nodeExists, .badVersion, .notEmpty]
    private static let delete = ClientRequest.delete(path: "/a", version: -1)

    /// A session in which every proof counts at once.
    private func established() throws -> Conversation {
        var talk = try Conversation("a:1", { $0.holdMarginMilliseconds = 450 })
        talk.establish()
        return talk
    }

    @Test(
        "Only write results that come from the leader extend the hold window, alone or inside a multi",
        arguments: [false, true])
    func codes(isInsideMulti: Bool) throws {
        for code in (Int32(-130)...0).map(ZooKeeperError.Code.init(rawValue:)) {
            var talk = try established()
            let before = talk.machine.validUntil
            talk.pass(500)
            try talk.submit(isInsideMulti ? .multi([Self.delete, Self.delete]) : Self.delete)
            let xid = try #require(talk.requests().last?.xid)
            if isInsideMulti {
                let results = code == .ok ? [.deleted, .deleted] : MultiResult.failures(count: 2, failedAt: 1, code)
                talk.reply(xid, .multi(results), to: .multi)
            } else {
                talk.refuse(xid, code)
            }
            #expect((talk.machine.validUntil > before) == Self.proofs.contains(code), "\(code)")
        }
    }

    @Test(
        "A stream of refused or unanswered writes neither delays the pings nor multiplies them",
        arguments: [true, false])
    func pings(areAnswered: Bool) throws {
        var talk = try established()
        var pingTimes: [Int64] = []
        for _ in 0..<120 {
            try talk.submit(Self.delete)
            talk.pass(50)
            for sent in talk.requests() where areAnswered || sent.request == .ping {
                if sent.request == .ping { pingTimes.append(talk.time) }
                talk.refuse(sent.xid, sent.request == .ping ? .ok : .invalidACL)
            }
        }
        #expect(pingTimes == [3_000, 5_000, 7_000])
    }
}
