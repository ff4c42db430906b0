import ConclaveCore
import Testing

@testable import ConclaveConsensus

/// A second connection that claims a follower's id must not make the leader distrust that follower's acknowledgements
/// permanently, or writes would stall until the next proposal. `Tests/Interop/run peers-fire` sends such connections.
struct LeaderDuplicateIDTests {
    @Test("An old-protocol FOLLOWERINFO with a connected follower's id is refused and does not block commits")
    func blindPacket() throws {
        var leader = try LeaderHarness()
        let two = leader.lead(with: [2])[0]
        leader.propose()
        leader.ack(two, zxid(1, 1))
        let stranger = leader.connect()
        let info = LearnerInfo(serverID: server(2), configurationVersion: 0)
        leader.deliver(QuorumPacket(.followerInfo, zxid: .zero, data: Array(info.data.prefix(8))), on: stranger)
        #expect(leader.actions() == [.close(stranger, .numberInUse(server(2)))])
        leader.synced(zxid(1, 1))
        #expect(leader.actions() == [.commit(through: zxid(1, 1))])
    }

    @Test("After a second connection claims a follower's id, a ping reply on the first restores its acknowledgements")
    func doubted() throws {
        var leader = try LeaderHarness()
        let two = leader.lead(with: [2])[0]
        leader.propose()
        leader.ack(two, zxid(1, 1))
        _ = leader.packets(two)
        _ = leader.join(2)
        leader.synced(zxid(1, 1))
        #expect(leader.actions() == [])
        // At once.
        #expect(leader.sent(two).map(\.kind) == [.ping])
        leader.deliver(QuorumPacket(.ping, zxid: zxid(1, 1), data: []), on: two)
        #expect(leader.actions() == [.commit(through: zxid(1, 1))])
    }

    @Test("A reply to a ping sent before a second connection claimed the follower's id restores no acknowledgement")
    func earlierPing() throws {
        var leader = try LeaderHarness()
        let two = leader.lead(with: [2])[0]
        leader.propose()
        leader.ack(two, zxid(1, 1))
        leader.advance(milliseconds: 1000)
        #expect(leader.sent(two).contains { $0.kind == .ping })
        _ = leader.join(2)
        leader.synced(zxid(1, 1))
        leader.deliver(QuorumPacket(.ping, zxid: zxid(1, 1), data: []), on: two)
        #expect(leader.actions() == [])
    }
}
