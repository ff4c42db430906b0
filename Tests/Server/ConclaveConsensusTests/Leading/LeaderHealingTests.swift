import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

/// A leader, and servers that have lost their disks.
struct LeaderHealingTests {
    @Test("A leader sends LEADERINFO to a learner that lost its data only after a quorum has answered a new ping")
    func held() throws {
        var harness = try LeaderHarness()
        let follower = harness.lead(with: [2])[0]
        var info = LearnerInfo(serverID: 3, configurationVersion: 0)
        info.hasForgotten = true
        let link = harness.connect()
        harness.deliver(QuorumPacket(.followerInfo, zxid: .zero, data: info.data), on: link)
        harness.advance(milliseconds: 100)
        #expect(harness.sent(link).isEmpty)
        harness.deliver(QuorumPacket(.ping, zxid: .zero, data: []), on: follower)
        #expect(harness.sent(link).map(\.kind) == [.leaderInfo])
    }

    @Test("A leader that was stalled for initLimit steps down instead of counting a delayed ACKEPOCH")
    func oldPromise() throws {
        var harness = try LeaderHarness()
        let link = harness.introduce(2)
        let bytes = QuorumPacket(.ackEpoch, zxid: .zero, data: AckEpoch(currentEpoch: 0).data).bytes
        harness.perform {
            $0.received(bytes.span, on: link, now: $1.advanced(byMilliseconds: $0.options.initMilliseconds))
        }
        #expect(harness.machine.phase == .steppedDown)
    }

    @Test("Repair messages round-trip, never parse as votes, and are not misread when truncated, altered or too long")
    func messages() throws {
        let zxid = Zxid(epoch: 3, counter: 9)
        for message in [RepairMessage.wanted([zxid, .zero]), .found([.init(zxid: zxid, bytes: [1, 2, 3])])] {
            let frame = message.frame
            #expect(try RepairMessage(frame, in: 4..<frame.count) == message)
            var reader = ByteReader(frame, in: 4..<frame.count)
            #expect((try? ElectionNotification(from: &reader)) == nil)
            for end in 4..<frame.count { #expect((try? RepairMessage(frame, in: 4..<end)) == nil) }
            for bit in 44 * 8..<frame.count * 8 {
                var changed = frame
                changed[bit / 8] ^= 1 << UInt8(bit % 8)
                #expect((try? RepairMessage(changed, in: 4..<frame.count)) != message)
            }
        }
        let long = RepairMessage.wanted(Array(repeating: zxid, count: RepairMessage.countLimit + 1)).frame
        #expect((try? RepairMessage(long, in: 4..<long.count)) == nil)
    }
}
