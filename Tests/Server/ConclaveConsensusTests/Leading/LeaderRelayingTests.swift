import ConclaveConsensus
import ConclaveCore
import ConclaveWire
import Testing

/// A follower that serves observers in its leader's place.
struct LeaderRelayingTests {
    private func follower(confirmsSessions: Bool = true) throws -> LeaderHarness {
        try LeaderHarness(
            relayingIn: 3, confirmsSessions: confirmsSessions, observers: [4, 5], lastZxid: zxid(3, 4),
            history: makeLog(after: zxid(3, 0), (3, 1...4)))
    }

    @Test("An observer that is ahead of its follower waits until that has caught up, and loses nothing")
    func ahead() throws {
        var follower = try follower()
        let link = follower.join(4, acceptedEpoch: 3, current: 3, last: zxid(3, 6), observer: true)
        #expect(follower.sent(link).map(\.kind) == [.leaderInfo])
        follower.perform { $0.relay([proposal(3, 5)], activating: nil, now: $1) }
        #expect(follower.sent(link).isEmpty)
        follower.perform { $0.relay([proposal(3, 6), proposal(3, 7)], activating: nil, now: $1) }
        #expect(follower.sent(link) == [.diff(3, 7)] + Sent.committed(3, 7...7) + [.newLeader(3)])
    }

    @Test("An observer hears of its follower whether the leader confirms sessions", arguments: [true, false])
    func confirmation(_ isConfirming: Bool) throws {
        var follower = try follower(confirmsSessions: isConfirming)
        let link = follower.join(4, acceptedEpoch: 3, current: 3, last: zxid(3, 6), observer: true)
        let packet = try #require(follower.packets(link).first)
        #expect(try LeaderInfo(packet.data).confirmsSessions == isConfirming)
    }

    @Test("An observer that comes from an earlier epoch does not wait")
    func fromBefore() throws {
        var follower = try follower()
        let link = follower.join(4, acceptedEpoch: 2, current: 2, last: zxid(2, 9), observer: true)
        #expect(
            follower.actions()
                == [.needHistory(link, after: zxid(2, 9), through: zxid(3, 0), isFirst: true)])
    }
}
