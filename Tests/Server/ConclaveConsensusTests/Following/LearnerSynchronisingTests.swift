import ConclaveConsensus
import ConclaveCore
import Testing

/// The opening packet, what follows it up to UPTODATE, and what must be on disk when.
///
/// The learner's log ends at 0x100000005; the leader's epoch is 2.
struct LearnerSynchronisingTests {
    private static let newLeader: Int64 = 0x2_0000_0000

    // MARK: DIFF

    @Test("After an empty DIFF a learner saves the epoch, acknowledges NEWLEADER, and serves after UPTODATE")
    func nothingMissing() {
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(.diff, 0x1_0000_0005)
        #expect(talk.did() == [])
        talk.receive(.newLeader, Self.newLeader)
        #expect(talk.did() == ["save current 2"])
        talk.machine.savedCurrentEpoch(now: talk.now)
        #expect(talk.did() == ["ack 0x200000000"])
        #expect(!talk.machine.isServing)
        talk.receive(.upToDate)
        #expect(talk.did() == ["serve 2", "ack 0x200000000"])
        #expect(talk.machine.isServing)
    }

    @Test("A learner syncs a DIFF to disk, then saves the epoch, and only then acknowledges NEWLEADER")
    func order() {
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(.diff, 0x1_0000_0007)
        talk.propose(0x1_0000_0006)
        talk.commit(0x1_0000_0006)
        talk.propose(0x1_0000_0007)
        talk.commit(0x1_0000_0007)
        #expect(
            talk.did() == [
                "append 0x100000006", "commit 0x100000006", "append 0x100000007", "commit 0x100000007",
            ])
        talk.sync(0x1_0000_0006)
        talk.receive(.newLeader, Self.newLeader)
        #expect(talk.did() == [])
        talk.pass(100_000)
        talk.sync(0x1_0000_0006)
        #expect(talk.did() == [])
        talk.sync(0x1_0000_0007)
        #expect(talk.did() == ["save current 2"])
        talk.pass(100_000)
        talk.machine.savedCurrentEpoch(now: talk.now)
        #expect(talk.did() == ["ack 0x200000000"])
        talk.receive(.upToDate)
        #expect(talk.did() == ["serve 2", "ack 0x200000000", "ack 0x100000006", "ack 0x100000007"])
    }

    @Test("A learner does not save the epoch at NEWLEADER if it is already its current epoch")
    func knownEpoch() {
        var talk = LearnerConversation(accepted: 2, current: 2)
        talk.connect()
        talk.leaderInfo(epoch: 2)
        talk.receive(.diff, 0x1_0000_0005)
        _ = talk.did()
        talk.receive(.newLeader, Self.newLeader)
        #expect(talk.did() == ["ack 0x200000000"])
    }

    @Test("A follower syncs uncommitted proposals that precede NEWLEADER and acknowledges them after UPTODATE")
    func outstanding() {
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(.diff, 0x1_0000_0005)
        talk.propose(0x2_0000_0001, 0x2_0000_0002)
        talk.receive(.newLeader, Self.newLeader)
        #expect(talk.did() == ["append 0x200000001", "append 0x200000002"])
        talk.sync(0x2_0000_0002)
        #expect(talk.did() == ["save current 2"])
        talk.machine.savedCurrentEpoch(now: talk.now)
        // ZOOKEEPER-4394: the proposal was logged at NEWLEADER, its COMMIT comes before UPTODATE.
        talk.commit(0x2_0000_0001)
        #expect(talk.did() == ["commit 0x200000001", "ack 0x200000000"])
        talk.receive(.upToDate)
        #expect(talk.did() == ["serve 2", "ack 0x200000000", "ack 0x200000001", "ack 0x200000002"])
        talk.commit(0x2_0000_0002)
        #expect(talk.did() == ["commit 0x200000002"])
    }

    @Test("A follower logs proposals between NEWLEADER and UPTODATE at once and acknowledges them after UPTODATE")
    func between() {
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(.diff, 0x1_0000_0005)
        talk.receive(.newLeader, Self.newLeader)
        _ = talk.did()
        talk.propose(0x2_0000_0001)
        #expect(talk.did() == ["append 0x200000001"])
        talk.sync(0x2_0000_0001)
        #expect(talk.did() == [])
        talk.machine.savedCurrentEpoch(now: talk.now)
        talk.propose(0x2_0000_0002)
        talk.receive(.upToDate)
        #expect(
            talk.did() == [
                "append 0x200000002", "serve 2", "ack 0x200000000", "ack 0x200000000", "ack 0x200000001",
            ])
        talk.sync(0x2_0000_0002)
        #expect(talk.did() == ["ack 0x200000002"])
    }

    @Test("A learner saves the epoch without waiting for the disk sync of proposals that came after NEWLEADER")
    func laterProposals() {
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(.diff, 0x1_0000_0006)
        talk.propose(0x1_0000_0006)
        talk.commit(0x1_0000_0006)
        talk.receive(.newLeader, Self.newLeader)
        talk.propose(0x2_0000_0001)
        _ = talk.did()
        talk.sync(0x1_0000_0006)
        #expect(talk.did() == ["save current 2"])
    }

    @Test(
        "A learner leaves its leader if the zxid of DIFF is before the end of its log or from a later epoch",
        arguments: [0x1_0000_0004, 0x3_0000_0000, -1])
    func oddDifference(zxid: Int64) {
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(.diff, zxid)
        #expect(talk.did() == ["look again"])
    }

    @Test("A learner leaves its leader if NEWLEADER arrives before the DIFF has reached its announced zxid")
    func shortDifference() {
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(.diff, 0x1_0000_0007)
        talk.propose(0x1_0000_0006)
        talk.commit(0x1_0000_0006)
        _ = talk.did()
        talk.receive(.newLeader, Self.newLeader)
        #expect(talk.did() == ["look again"])
    }

    @Test("A learner without a database leaves a leader that sends a DIFF instead of a snapshot")
    func blank() {
        var talk = LearnerConversation(accepted: 0, current: 0, last: -1)
        talk.discover()
        talk.receive(.diff, 0)
        #expect(talk.did() == ["look again"])
    }

    // MARK: TRUNC

    @Test("After TRUNC a learner holds back all later packets until its log has been truncated")
    func truncation() {
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(.truncate, 0x1_0000_0003)
        talk.propose(0x1_0000_0004)
        talk.commit(0x1_0000_0004)
        talk.receive(.newLeader, Self.newLeader)
        #expect(talk.did() == ["truncate 0x100000003"])
        talk.pass(100_000)
        talk.machine.truncated(now: talk.now)
        #expect(talk.did() == ["append 0x100000004", "commit 0x100000004"])
        talk.sync(0x1_0000_0004)
        #expect(talk.did() == ["save current 2"])
        #expect(talk.machine.committed == Zxid(rawValue: 0x1_0000_0004))
    }

    @Test("A learner that cannot truncate its log reconnects and asks for a snapshot, in that epoch only")
    func failedTruncation() {
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(.truncate, 0x1_0000_0003)
        #expect(talk.did() == ["truncate 0x100000003"])
        talk.machine.truncationFailed(now: talk.now)
        #expect(talk.did() == ["ask for a snapshot in epoch 2"])
        #expect(talk.machine.hasEnded)

        // A learner that reports no last zxid is sent a snapshot.
        talk = LearnerConversation(accepted: 2, wantsSnapshotIn: 2)
        talk.connect()
        talk.leaderInfo(epoch: 2)
        #expect(talk.did().last == "ackEpoch none")
        talk.receive(.truncate, 0x1_0000_0003)
        #expect(talk.did() == ["look again"])

        // In another epoch the history counts again: it may be needed to find a leader.
        talk = LearnerConversation(accepted: 2, wantsSnapshotIn: 2)
        talk.connect()
        talk.leaderInfo(epoch: 3)
        _ = talk.did()
        talk.machine.savedAcceptedEpoch(now: talk.now)
        #expect(talk.did() == ["ackEpoch 0x100000005 1"])
    }

    @Test("A learner accepts a TRUNC to the end of its log, and leaves on one beyond the end or to a negative zxid")
    func oddTruncation() {
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(.truncate, 0x1_0000_0005)
        #expect(talk.did() == ["truncate 0x100000005"])

        talk = LearnerConversation()
        talk.discover()
        talk.receive(.truncate, 0x1_0000_0006)
        #expect(talk.did() == ["look again"])

        talk = LearnerConversation()
        talk.discover()
        talk.receive(.truncate, -1)
        #expect(talk.did() == ["look again"])
    }

    // MARK: The end of it

    @Test(
        "A learner leaves its leader if the zxid of NEWLEADER is not the start of the leader's epoch",
        arguments: [0x1_0000_0000, 0x2_0000_0001, 0x3_0000_0000, -1])
    func otherEpoch(zxid: Int64) {
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(.diff, 0x1_0000_0005)
        talk.receive(.newLeader, zxid)
        #expect(talk.did() == ["look again"])
    }

    @Test("A learner leaves its leader on a second NEWLEADER")
    func twice() {
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(.diff, 0x1_0000_0005)
        talk.receive(.newLeader, Self.newLeader)
        _ = talk.did()
        talk.receive(.newLeader, Self.newLeader)
        #expect(talk.did() == ["look again"])
    }

    @Test("A learner leaves its leader if UPTODATE arrives before the learner has saved the new epoch")
    func earlyUpToDate() {
        for isAfterNewLeader in [false, true] {
            var talk = LearnerConversation()
            talk.discover()
            talk.receive(.diff, 0x1_0000_0005)
            if isAfterNewLeader { talk.receive(.newLeader, Self.newLeader) }
            _ = talk.did()
            talk.receive(.upToDate)
            #expect(talk.did() == ["look again"])
        }
    }

    @Test(
        "A learner leaves its leader if synchronisation does not start with DIFF, TRUNC or SNAP",
        arguments: QuorumPacket.Kind.allCases)
    func opening(kind: QuorumPacket.Kind) {
        guard ![.diff, .truncate, .snapshot, .ping].contains(kind) else { return }
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(kind, 0x1_0000_0005)
        #expect(talk.did() == ["look again"])
    }

    @Test(
        "A learner leaves its leader on a repeated handshake or sync-start packet, or one that only learners send",
        arguments: [
            QuorumPacket.Kind.diff, .truncate, .snapshot, .leaderInfo, .request, .ack, .followerInfo, .observerInfo,
            .ackEpoch,
        ])
    func misplaced(kind: QuorumPacket.Kind) {
        var talk = LearnerConversation()
        talk.discover()
        talk.receive(.diff, 0x1_0000_0005)
        talk.receive(kind, 0x1_0000_0005)
        #expect(talk.did() == ["look again"])

        talk = LearnerConversation()
        talk.serve()
        talk.receive(kind, 0x1_0000_0005)
        #expect(talk.did() == ["look again"])
    }

    @Test("Until a learner serves, a PING only restarts its timeout, and client traffic is ignored")
    func earlyPing() {
        var talk = LearnerConversation()
        talk.discover()
        talk.pass(900)
        talk.receive(.ping, Self.newLeader)
        talk.receive(.diff, 0x1_0000_0005)
        talk.pass(900)
        talk.receive(.ping, Self.newLeader)
        talk.pass(900)
        talk.receive(.newLeader, Self.newLeader)
        #expect(talk.did() == ["save current 2"])
        talk.machine.answerPing([])
        talk.machine.revalidate(SessionID(rawValue: 1), timeoutMilliseconds: 1)
        talk.machine.forward(
            ForwardedRequest(session: SessionID(rawValue: 1), cxid: 1, operation: .sync, body: []), identities: [])
        talk.receive(.sync, 0)
        talk.receive(.revalidate, data: [1])
        #expect(talk.did() == [])
    }

    @Test("An observer catches up from a DIFF like a follower, but acknowledges only the epoch and no proposals")
    func observer() {
        var talk = LearnerConversation(role: .observer)
        talk.discover()
        talk.receive(.diff, 0x1_0000_0006)
        talk.propose(0x1_0000_0006)
        talk.commit(0x1_0000_0006)
        talk.inform(0x2_0000_0001)
        talk.receive(.newLeader, Self.newLeader)
        #expect(
            talk.did() == [
                "append 0x100000006", "commit 0x100000006", "append 0x200000001", "commit 0x200000001",
            ])
        talk.sync(0x2_0000_0001)
        talk.machine.savedCurrentEpoch(now: talk.now)
        #expect(talk.did() == ["save current 2", "ack 0x200000000"])
        talk.receive(.upToDate)
        #expect(talk.did() == ["serve 2", "ack 0x200000000"])
        talk.inform(0x2_0000_0002)
        talk.sync(0x2_0000_0002)
        #expect(talk.did() == ["append 0x200000002", "commit 0x200000002"])
    }
}
