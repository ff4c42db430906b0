import ConclaveCore
import ConclaveWire
import Testing

@testable import ConclaveConsensus

struct LeaderDialerTests {
    @Test("The leader dialer backs off from 6 to 100 ms and stops at its attempt limit or its deadline")
    func delays() {
        let options = EnsembleOptions(myID: 1)
        var dialer = LeaderDialer(options, now: .start)
        var late = dialer
        let delays = (0..<10).map { _ in dialer.failed(options, now: .start)?.milliseconds(since: .start) }
        #expect(delays == [6, 12, 25, 50, 100, 100, 100, 100, 100, nil])
        #expect(late.failed(options, now: dialer.deadline) == nil)
    }
}

struct EpochDiscoveryTests {
    @Test(
        "ACKEPOCH carries a current epoch only for a new promise from a learner that has lost no data",
        arguments: [5, 6] as [Int64], [false, true])
    func promise(epoch: Int64, hasForgotten: Bool) throws {
        var discovery = EpochDiscovery(accepted: 5, current: 3, wantsSnapshotIn: nil)
        let answer = discovery.offered(
            epoch, LeaderInfo(revalidation: .confirmed, beatMilliseconds: 0), to: .participant)
        #expect(answer == (epoch == 6 ? .promise : .followWithoutPromise))
        let packet = discovery.acknowledgement(lastZxid: zxid(3, 1), claim: nil, hasForgotten: hasForgotten)
        #expect(try AckEpoch(packet.data).currentEpoch == (epoch == 6 && !hasForgotten ? 3 : nil))
    }
}

struct LearnerMembershipTests {
    @Test(
        "A learner installs a configuration when its own zxid commits, and leaves if another leader is designated",
        arguments: [2, 3] as [ServerID])
    func change(successor: ServerID) throws {
        var options = EnsembleOptions(myID: 1)
        options.reconfigEnabled = true
        var membership = LearnerMembership(
            try ensemble(voters: [1, 2]), options: options, role: .participant, leader: 2)
        let next = try ensemble(voters: [1, 2, 3], version: 9)
        var actions: [LearnerAction] = []
        #expect(membership.propose(Array(next.text.utf8), at: zxid(1, 2), into: &actions) == nil)
        #expect(membership.commit(zxid(1, 1), successor: nil, into: &actions) == nil)
        #expect(actions == [.announced(next)])
        let end = membership.commit(zxid(1, 2), successor: successor, into: &actions)
        #expect(membership.configuration == next && (end == nil) == (successor == 2))
    }
}
