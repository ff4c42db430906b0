import ConclaveCore
import ConclaveWire
import Testing

@testable import ConclaveConsensus

private func at(_ milliseconds: Int64) -> Instant { Instant(milliseconds: milliseconds) }

struct ProposalTrackerTests {
    @Test("The commit point matches a per-proposal quorum count for every acknowledgement state of four servers")
    func commitPoint() throws {
        let (old, new) = (try ensemble(voters: [1, 2, 3]), try ensemble(voters: [2, 3, 4]))
        // There are only three proposals, so a change at 4 means no reconfiguration.
        for change in UInt32(1)...4 {
            var quorum = JointQuorum(old, leader: 1)
            if change < 4 { quorum.propose(new, at: zxid(1, change)) }
            for digits in UInt32(0)..<256 {
                func logged(_ server: ServerID) -> UInt32 { (digits >> (2 * UInt32(server.rawValue - 1))) & 3 }
                var tracker = ProposalTracker(after: zxid(1, 0))
                for counter in UInt32(1)...3 { tracker.append(proposal(1, counter)) }
                for id in [1, 2, 3, 4] as [ServerID] { tracker.acknowledge(zxid(1, logged(id)), by: id) }
                var next: UInt32 = 1
                while old.isQuorum({ logged($0) >= next }), next < change || new.isQuorum({ logged($0) >= next }) {
                    next += 1
                }
                #expect(tracker.commitPoint(under: quorum) == zxid(1, next - 1))
            }
        }
    }

    @Test("The proposal tracker keeps a server's highest acknowledgement until it is told to forget that server")
    func forgetting() {
        var tracker = ProposalTracker(after: zxid(1, 0))
        tracker.acknowledge(zxid(1, 2), by: 2)
        tracker.acknowledge(zxid(1, 1), by: 2)
        #expect(tracker.acknowledged(by: 2) == zxid(1, 2))
        tracker.forget { $0 == 2 }
        #expect(tracker.acknowledged(by: 2) == nil)
    }
}

struct JointQuorumTests {
    @Test("A joint quorum needs a majority of both configurations until the pending one is installed")
    func both() throws {
        var quorum = JointQuorum(try ensemble(voters: [1, 2, 3]), leader: 1)
        quorum.propose(try ensemble(voters: [1, 4, 5]), at: zxid(1, 1))
        let sets: [[ServerID]] = [[2], [4], [2, 4]]
        #expect(sets.map { quorum.decidesWithLeader($0.contains) } == [false, false, true])
        quorum.install(try ensemble(voters: [1, 4, 5]))
        #expect(sets.map { quorum.decidesWithLeader($0.contains) } == [false, true, true])
    }

    @Test("A removed leader designates the new voter with the longest log, and the lowest id among equals")
    func successor() throws {
        var quorum = JointQuorum(try ensemble(voters: [1, 2, 3]), leader: 1)
        quorum.propose(try ensemble(voters: [3, 4, 5]), at: zxid(1, 1))
        #expect(quorum.designatedLeader(among: [5, 2, 4, 3, 1]) { zxid(1, $0 == 3 ? 1 : 2) } == 4)
    }
}

struct LeaderLeaseTests {
    @Test("A leader's lease starts at the ping that a quorum answered, and is renewed only while it is in use")
    func renewal() throws {
        var options = EnsembleOptions(myID: 1)
        options.leaseMilliseconds = 100
        let quorum = JointQuorum(try ensemble(voters: [1, 2, 3, 4, 5]), leader: 1)
        var lease = LeaderLease(options)
        lease.pinged(now: at(1_010))
        lease.update([(2, at(1_010), 500)], quorum: quorum)
        #expect(lease.end == nil)
        lease.update([(2, at(1_010), 500), (3, at(1_000), 500)], quorum: quorum)
        #expect(lease.followedAt == at(1_000) && lease.end == at(1_090) && lease.nextPing == .distantFuture)
        #expect(lease.extend(now: at(1_020)) == false)
        #expect(lease.nextPing == at(1_060))
        #expect(lease.extend(now: at(1_091)) == true)
        lease.pinged(now: at(3_091))
        #expect(lease.nextPing == .distantFuture)
    }
}

struct LearnerStreamTests {
    @Test(
        "A learner's queue during a snapshot fills to its limit; one more byte drops the queue or the learner",
        arguments: [true, false])
    func limit(hasLogs: Bool) {
        var options = EnsembleOptions(myID: 1)
        (options.learnerQueueBytes, options.snapshotSizeFactor) = (21, hasLogs ? 0 : -1)
        let source = LearnerStream.Source(
            history: makeLog(after: zxid(1, 5)), lastCommitted: zxid(1, 5), outstanding: RingBuffer(),
            newLeader: QuorumPacket(.newLeader), offer: nil, deadline: at(9))
        var stream = LearnerStream(LinkID(rawValue: 1), options: options)
        var actions: [LeaderAction] = []
        stream.begin(.snapshot, after: .zero, source, into: &actions)
        #expect(actions == [.needSnapshot(stream.link)] && stream.deadline == .distantFuture)
        stream.snapshotReady(at: zxid(1, 5), source, into: &actions)
        actions = []
        stream.send([1], into: &actions)
        #expect(actions.isEmpty && stream.queuedBytes == 21 && stream.takesTraffic && stream.deadline == at(9))
        stream.send([2], into: &actions)
        #expect(!stream.takesTraffic)
        #expect(actions.first == (hasLogs ? nil : .close(stream.link, .queueLimit(21))))
    }
}

struct LearnerSetTests {
    private var learners = LearnerSet()
    private var actions: [LeaderAction] = []

    init() {
        learners.accept(LinkID(rawValue: 1), EnsembleOptions(myID: 1), now: .start, into: &actions)
        learners[0].enter(.serving, now: .start)
    }

    @Test("Sending a batch of proposals leaves earlier packets intact, and a small batch retains no large buffer")
    mutating func buffers() {
        let proposals = [proposal(1, 1, data: Array(repeating: 7, count: 9_000)), proposal(1, 2), proposal(1, 3)]
        for one in proposals { learners.propose([one], now: .start, into: &actions) }
        let sent = actions.compactMap { action -> [UInt8]? in
            if case .send(_, let bytes) = action { bytes } else { nil }
        }
        #expect(sent == proposals.map { QuorumPacket(.proposal, zxid: $0.zxid, data: $0.body).bytes })
        #expect(sent.map { $0.capacity < 1_000 } == [false, true, true])
    }

    @Test("A distrusted learner connection is trusted again after a new acknowledgement, not an unsolicited ping")
    mutating func doubt() {
        learners[0].acknowledged(zxid(1, 1))
        learners[0].doubt(through: zxid(1, 1))
        #expect(learners[0].answeredPing() == false)
        #expect(learners[0].trustedAcknowledgement == nil)
        learners[0].acknowledged(zxid(1, 2))
        #expect(learners[0].trustedAcknowledgement == zxid(1, 2))
    }
}
