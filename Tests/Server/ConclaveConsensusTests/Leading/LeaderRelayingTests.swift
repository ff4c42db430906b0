import ConclaveConsensus
import ConclaveCore
import Testing

/// A follower that serves observers in its leader's place.
struct LeaderRelayingTests {
    private func follower(revalidation: RevalidationLevel = .beforeLogin) throws -> LeaderHarness {
        try LeaderHarness(
            relayingIn: 3, revalidation: revalidation, observers: [4, 5], lastZxid: zxid(3, 4),
            history: makeLog(after: zxid(3, 0), (3, 1...4)))
    }

    @Test("An observer that is ahead of its relaying follower waits for it to catch up and then gets a DIFF")
    func ahead() throws {
        var follower = try follower()
        let link = follower.join(4, acceptedEpoch: 3, current: 3, last: zxid(3, 6), observer: true)
        #expect(follower.sent(link).map(\.kind) == [.leaderInfo])
        follower.perform { $0.relay([proposal(3, 5)], activating: nil, now: $1) }
        #expect(follower.sent(link).isEmpty)
        follower.perform { $0.relay([proposal(3, 6), proposal(3, 7)], activating: nil, now: $1) }
        #expect(follower.sent(link) == [.diff(3, 7)] + Sent.committed(3, 7...7) + [.newLeader(3)])
    }

    @Test(
        "A follower passes its leader's level of revalidation on to its observers",
        arguments: [RevalidationLevel.plain, .confirmed, .beforeLogin])
    func confirmation(_ level: RevalidationLevel) throws {
        var follower = try follower(revalidation: level)
        let link = follower.join(4, acceptedEpoch: 3, current: 3, last: zxid(3, 6), observer: true)
        let packet = try #require(follower.packets(link).first)
        #expect(try LeaderInfo(packet.data).revalidation == level)
    }

    @Test("A relaying follower starts to synchronise an observer from an earlier epoch without waiting")
    func fromBefore() throws {
        var follower = try follower()
        let link = follower.join(4, acceptedEpoch: 2, current: 2, last: zxid(2, 9), observer: true)
        #expect(
            follower.actions()
                == [.needHistory(link, after: zxid(2, 9), through: zxid(3, 0), isFirst: true)])
    }
}
