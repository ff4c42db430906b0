import ConclaveCore
import ConclaveStorage
import Testing

@testable import ConclaveConsensus

/// What learners are sent to catch up, and in which order: QuorumProtocol.md, section 7.2.
struct LeaderSynchronisationTests {
    /// Epoch 2 up to 2:9, of which 2:5 and later are in memory; leads epoch 3 with server 2, which misses nothing.
    private func leader(
        observers: [Int64] = [4, 5, 6], change: (inout EnsembleOptions) -> Void = { _ in }
    ) throws -> LeaderHarness {
        var leader = try LeaderHarness(
            observers: observers, acceptedEpoch: 2, currentEpoch: 2, lastZxid: zxid(2, 9),
            history: makeLog(after: zxid(2, 4), (2, 5...9)), change: change)
        _ = leader.lead(with: [2], last: zxid(2, 9), current: 2)
        return leader
    }

    /// What a learner gets behind LEADERINFO.
    private func catchUp(_ leader: inout LeaderHarness, _ last: Zxid, observer: Bool = false) -> [Sent] {
        let link = leader.join(observer ? 4 : 3, current: 2, last: last, observer: observer)
        return Array(leader.sent(link).dropFirst())
    }

    @Test("A learner that is up to date gets an empty DIFF")
    func nothingMissing() throws {
        var leader = try leader()
        #expect(catchUp(&leader, zxid(2, 9)) == [.diff(2, 9), .newLeader(3)])
        #expect(catchUp(&leader, zxid(3, 0)) == [.diff(3, 0), .newLeader(3)])
    }

    @Test("A lagging follower or observer gets a DIFF with a PROPOSAL and a COMMIT for each missing transaction")
    func difference() throws {
        for observer in [false, true] {
            var leader = try leader()
            #expect(
                catchUp(&leader, zxid(2, 6), observer: observer)
                    == [.diff(2, 9)] + Sent.committed(2, 7...9) + [.newLeader(3)])
        }
    }

    @Test("A DIFF carries the original bytes of each proposal, and NEWLEADER carries the configuration")
    func contents() throws {
        var leader = try leader()
        let link = leader.join(3, current: 2, last: zxid(2, 8))
        let packets = leader.packets(link)
        #expect(packets[2].data == proposal(2, 9).body)
        let text = try ensemble(voters: [1, 2, 3], observers: [4, 5, 6]).text
        #expect(packets.last?.data == Array(text.utf8))
        #expect(packets.allSatisfy { $0.identities == nil })
    }

    @Test("A learner that logged transactions that the leader never saw gets a TRUNC")
    func truncation() throws {
        var leader = try leader()
        #expect(catchUp(&leader, zxid(2, 10)) == [Sent(.truncate, zxid(2, 9)), .newLeader(3)])
    }

    @Test("A joining follower gets outstanding proposals before NEWLEADER, and an observer only once they commit")
    func underWay() throws {
        var leader = try leader()
        leader.propose(count: 3)
        leader.synced(zxid(3, 3))
        let two = LinkID(rawValue: 1)
        leader.ack(two, zxid(3, 1))
        #expect(leader.actions() == [.commit(through: zxid(3, 1))])
        let follower = leader.join(3, current: 2, last: zxid(2, 9))
        let observer = leader.join(4, current: 2, last: zxid(2, 9), observer: true)
        let committed: [Sent] = [.diff(3, 1)] + Sent.committed(3, 1...1)
        let forFollower: [Sent] = committed + [Sent(.proposal, zxid(3, 2)), Sent(.proposal, zxid(3, 3)), .newLeader(3)]
        let forObserver: [Sent] = committed + [.newLeader(3)]
        #expect(Array(leader.sent(follower).dropFirst()) == forFollower)
        #expect(Array(leader.sent(observer).dropFirst()) == forObserver)
        leader.ack(two, zxid(3, 2))
        #expect(leader.sent(follower) == [Sent(.commit, zxid(3, 2))])
        #expect(leader.sent(observer) == [Sent(.inform, zxid(3, 2))])
    }

    @Test("A leader sends new proposals to a follower after NEWLEADER without waiting for its acknowledgement")
    func liveTraffic() throws {
        var leader = try leader()
        let three = leader.join(3, current: 2, last: zxid(2, 9))
        _ = leader.packets(three)
        leader.propose()
        #expect(leader.sent(three) == [Sent(.proposal, zxid(3, 1))])
        leader.ack(three, zxid(3, 0))
        #expect(leader.sent(three) == [.upToDate])
    }

    // MARK: Snapshots

    @Test("A leader holds back proposals and commits for a learner until its snapshot has been sent")
    func snapshot() throws {
        var leader = try leader { $0.snapshotSizeFactor = -1 }
        leader.propose(count: 2)
        leader.synced(zxid(3, 2))
        leader.ack(LinkID(rawValue: 1), zxid(3, 1))
        _ = leader.actions()
        let three = leader.join(3, current: 2, last: zxid(2, 1))
        #expect(leader.actions() == [.needSnapshot(three)])
        #expect(leader.sent(three) == [Sent(.leaderInfo, zxid(3, 0))])
        // Before the snapshot is at hand: it will contain this.
        leader.ack(LinkID(rawValue: 1), zxid(3, 2))
        leader.propose(count: 2)
        #expect(leader.sent(three) == [])
        leader.perform { $0.snapshotReady(three, zxid: zxid(3, 2), now: $1) }
        #expect(leader.sent(three) == [Sent(.snapshot, zxid(3, 2))])
        // While it is streamed.
        leader.synced(zxid(3, 4))
        leader.ack(LinkID(rawValue: 1), zxid(3, 3))
        leader.propose()
        leader.advance(milliseconds: 1000)
        #expect(leader.sent(three) == [])
        leader.perform { $0.snapshotSent(three, now: $1) }
        #expect(
            leader.sent(three) == [
                Sent(.proposal, zxid(3, 3)), Sent(.proposal, zxid(3, 4)), .newLeader(3),
                Sent(.commit, zxid(3, 3)), Sent(.proposal, zxid(3, 5)),
            ])
    }

    @Test("A snapshot that is older than the last commit is followed by the missing transactions from memory")
    func olderSnapshot() throws {
        var leader = try leader { $0.snapshotSizeFactor = -1 }
        let three = leader.join(3, current: 2, last: zxid(2, 1))
        leader.propose(count: 2)
        leader.synced(zxid(3, 2))
        leader.ack(LinkID(rawValue: 1), zxid(3, 2))
        _ = leader.packets(three)
        leader.perform { $0.snapshotReady(three, zxid: zxid(3, 1), now: $1) }
        leader.perform { $0.snapshotSent(three, now: $1) }
        #expect(
            leader.sent(three) == [Sent(.snapshot, zxid(3, 1))] + Sent.committed(3, 2...2) + [.newLeader(3)])
    }

    @Test("A leader disconnects a learner if the transactions after its snapshot are no longer in memory")
    func lostSnapshot() throws {
        var leader = try leader { $0.snapshotSizeFactor = -1 }
        let three = leader.join(3, current: 2, last: zxid(2, 1))
        _ = leader.actions()
        leader.perform { $0.snapshotReady(three, zxid: zxid(2, 3), now: $1) }
        guard case .close(three, .historyLost)? = leader.actions().first else {
            Issue.record("the connection stays")
            return
        }
    }

    @Test("A leader can synchronise followers by snapshot both before and after it becomes active")
    func earlySnapshot() throws {
        var leader = try LeaderHarness(acceptedEpoch: 2, currentEpoch: 2, lastZxid: zxid(2, 9)) {
            $0.forceSnapshotSync = true
        }
        let two = leader.join(2, current: 2, last: zxid(2, 9))
        leader.perform { $0.snapshotReady(two, zxid: zxid(2, 9), now: $1) }
        leader.perform { $0.snapshotSent(two, now: $1) }
        #expect(leader.sent(two).dropFirst() == [Sent(.snapshot, zxid(2, 9)), .newLeader(3)])
        leader.ack(two, zxid(3, 0))
        #expect(leader.actions().contains(.activate(epoch: 3)))
        let three = leader.join(3, current: 2, last: zxid(2, 9))
        leader.perform { $0.snapshotReady(three, zxid: zxid(3, 0), now: $1) }
        leader.perform { $0.snapshotSent(three, now: $1) }
        #expect(leader.sent(three).dropFirst() == [Sent(.snapshot, zxid(3, 0)), .newLeader(3)])
    }

    @Test("A leader ignores an acknowledgement of NEWLEADER that arrives before NEWLEADER was sent")
    func earlyAcknowledgement() throws {
        var leader = try LeaderHarness { $0.forceSnapshotSync = true }
        let two = leader.join(2)
        leader.ack(two, zxid(1, 0))
        leader.perform { $0.snapshotReady(two, zxid: .zero, now: $1) }
        leader.ack(two, zxid(1, 0))
        #expect(leader.machine.phase == .awaitingAcks)
        leader.perform { $0.snapshotSent(two, now: $1) }
        leader.ack(two, zxid(1, 0))
        #expect(leader.machine.phase == .leading)
    }

    // MARK: Limits

    @Test("A leader sends a DIFF in bursts of limited size, each after the previous one has drained")
    func bursts() throws {
        let size = proposal(2, 1).body.count + 40
        var leader = try leader { $0.learnerBurstBytes = 2 * size }
        let three = leader.join(3, current: 2, last: zxid(2, 4))
        #expect(leader.sent(three).dropFirst() == [.diff(2, 9)] + Sent.committed(2, 5...6))
        leader.propose()
        #expect(leader.sent(three) == [])
        leader.perform { $0.drained(three, now: $1) }
        #expect(leader.sent(three) == Sent.committed(2, 7...8))
        leader.perform { $0.drained(three, now: $1) }
        #expect(leader.sent(three) == Sent.committed(2, 9...9) + [.newLeader(3)])
        leader.perform { $0.drained(three, now: $1) }
        #expect(leader.sent(three) == [Sent(.proposal, zxid(3, 1))])
        leader.propose()
        #expect(leader.sent(three) == [Sent(.proposal, zxid(3, 2))])
    }

    @Test("A leader keeps a learner whose queue is at the byte limit and disconnects it one byte beyond")
    func queueLimit() throws {
        let size = proposal(3, 1).body.count + 20
        // NEWLEADER and ten proposals.
        let limit = 20 + (try ensemble(voters: [1, 2, 3], observers: [4, 5, 6])).text.utf8.count + 10 * size
        for surplus in [0, 1] {
            var leader = try leader {
                $0.snapshotSizeFactor = -1
                $0.learnerQueueBytes = limit - surplus
            }
            let three = leader.join(3, current: 2, last: zxid(2, 1))
            leader.perform { $0.snapshotReady(three, zxid: zxid(3, 0), now: $1) }
            _ = leader.actions()
            leader.propose(count: 10)
            #expect(
                leader.actions() == (surplus == 0 ? [] : [.close(three, .queueLimit(limit - 1))]))
        }
    }

    @Test("Observers beyond the limits on concurrent snapshots and DIFFs are disconnected, but voters are not")
    func concurrentSyncs() throws {
        var leader = try leader {
            $0.concurrentSnapshotLimit = 1
            $0.concurrentDifferenceLimit = 1
            $0.snapshotSizeFactor = -1
        }
        let four = leader.join(4, current: 2, last: zxid(2, 1), observer: true)
        #expect(leader.actions() == [.needSnapshot(four)])
        let five = leader.join(5, current: 2, last: zxid(2, 1), observer: true)
        #expect(leader.actions() == [.close(five, .tooManySyncs(1))])
        let three = leader.join(3, current: 2, last: zxid(2, 1))
        #expect(leader.actions() == [.needSnapshot(three)])
        let difference = leader.join(5, current: 2, last: zxid(2, 9), observer: true)
        #expect(leader.actions() == [])
        let six = leader.join(6, current: 2, last: zxid(2, 9), observer: true)
        #expect(leader.actions() == [.close(six, .tooManySyncs(1))])
        leader.ack(difference, zxid(3, 0))
        _ = leader.actions()
        _ = leader.join(6, current: 2, last: zxid(2, 9), observer: true)
        #expect(leader.actions() == [])
    }

    @Test("A leader whose last epoch had no transactions still sends a DIFF from the transactions in memory")
    func historyBeforeEpochBegin() throws {
        var leader = try LeaderHarness(
            acceptedEpoch: 4, currentEpoch: 4, lastZxid: zxid(4, 0), history: makeLog(after: zxid(2, 4), (2, 5...9)))
        let two = leader.join(2, current: 4, last: zxid(2, 7))
        #expect(leader.sent(two).dropFirst() == [.diff(2, 9)] + Sent.committed(2, 8...9) + [.newLeader(5)])
        let three = leader.join(3, current: 4, last: zxid(4, 0))
        #expect(leader.sent(three).dropFirst() == [.diff(4, 0), .newLeader(5)])
    }

    @Test("A leader discards in-memory transactions that do not end at its last zxid and reads its log files instead")
    func foreignHistory() throws {
        var leader = try LeaderHarness(
            acceptedEpoch: 2, currentEpoch: 2, lastZxid: zxid(2, 9), history: makeLog(after: zxid(2, 4), (2, 5...8)))
        #expect(leader.machine.history.isEmpty)
        let two = leader.join(2, current: 2, last: zxid(2, 6))
        #expect(
            leader.actions().last == .needHistory(two, after: zxid(2, 6), through: zxid(2, 9), isFirst: true))
    }
}

private func at(_ milliseconds: Int64) -> Instant { Instant(milliseconds: milliseconds) }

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
