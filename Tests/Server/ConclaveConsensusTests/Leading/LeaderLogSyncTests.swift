import ConclaveConsensus
import ConclaveCore
import ConclaveWire
import Testing

/// Learners whose missing transactions begin in the logs on disk: QuorumProtocol.md, section 7.2, rule 5.
struct LeaderLogSyncTests {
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

    @Test("A leader sends a DIFF from its log files first and continues with the transactions in memory")
    func history() throws {
        var leader = try leader()
        let three = leader.join(3, current: 2, last: zxid(2, 2))
        #expect(
            leader.actions() == [.needHistory(three, after: zxid(2, 2), through: zxid(2, 4), isFirst: true)])
        leader.propose()
        #expect(leader.sent(three).count == 1)
        leader.perform { $0.historyRead(three, proposals: (2...4).map { proposal(2, $0) }, now: $1) }
        #expect(
            leader.sent(three)
                == [.diff(2, 9)] + Sent.committed(2, 3...9) + [.newLeader(3), Sent(.proposal, zxid(3, 1))])
    }

    @Test("A leader reads its log files for a learner in parts, each after the previous part has been sent")
    func historyInParts() throws {
        var leader = try leader { $0.learnerBurstBytes = 80 }
        let three = leader.join(3, current: 2, last: zxid(2, 1))
        _ = leader.actions()
        leader.perform { $0.historyRead(three, proposals: [proposal(2, 1), proposal(2, 2)], now: $1) }
        #expect(leader.actions() == [])
        #expect(leader.sent(three).dropFirst() == [.diff(2, 9)] + Sent.committed(2, 2...2))
        leader.perform { $0.drained(three, now: $1) }
        let next = LeaderAction.needHistory(three, after: zxid(2, 2), through: zxid(2, 4), isFirst: false)
        #expect(leader.actions() == [next])
        leader.perform { $0.historyRead(three, proposals: (2...4).map { proposal(2, $0) }, now: $1) }
        #expect(leader.sent(three) == Sent.committed(2, 3...4))
        var rest: [Sent] = []
        for _ in 0..<10 {
            leader.perform { $0.drained(three, now: $1) }
            rest += leader.sent(three)
        }
        #expect(rest == Sent.committed(2, 5...9) + [.newLeader(3)])
    }

    @Test("A learner whose queue overflows during a snapshot transfer is caught up from the leader's log files")
    func overrun() throws {
        var leader = try LeaderHarness(
            acceptedEpoch: 2, currentEpoch: 2, lastZxid: zxid(2, 9),
            history: CommittedLog(after: zxid(2, 9), countLimit: 3, byteLimit: 1 << 20)
        ) { $0.learnerQueueBytes = 1_000 }
        let two = leader.lead(with: [2], last: zxid(2, 9), current: 2)[0]
        let three = leader.join(3, current: 2, last: zxid(2, 1))
        leader.perform { $0.historyRead(three, proposals: nil, now: $1) }
        leader.perform { $0.snapshotReady(three, zxid: zxid(3, 0), now: $1) }
        #expect(leader.sent(three).last == Sent(.snapshot, zxid(3, 0)))
        _ = leader.actions()
        leader.propose(count: 20)
        leader.synced(zxid(3, 20))
        leader.ack(two, zxid(3, 20))
        #expect(leader.actions() == [.commit(through: zxid(3, 20))])
        leader.perform { $0.snapshotSent(three, now: $1) }
        // Three are in memory.
        let question = LeaderAction.needHistory(three, after: zxid(3, 0), through: zxid(3, 17), isFirst: false)
        #expect(leader.actions() == [question] && leader.sent(three) == [])
        let logged = [proposal(2, 9)] + (1...17).map { proposal(3, $0) }
        leader.perform { $0.historyRead(three, proposals: logged, now: $1) }
        #expect(leader.sent(three) == Sent.committed(3, 1...20) + [.newLeader(3)])
        leader.propose()
        #expect(leader.sent(three) == [Sent(.proposal, zxid(3, 21))])
    }

    @Test("A learner at the start of an epoch, a zxid that no log contains, still gets a DIFF from the log files")
    func historyFromEpochBegin() throws {
        var leader = try LeaderHarness(
            acceptedEpoch: 3, currentEpoch: 3, lastZxid: zxid(3, 4), history: makeLog(after: zxid(3, 2), (3, 3...4)))
        let two = leader.join(2, current: 2, last: zxid(2, 0))
        let proposals = [proposal(1, 8), proposal(2, 1), proposal(3, 1), proposal(3, 2)]
        leader.perform { $0.historyRead(two, proposals: proposals, now: $1) }
        let history = Sent.committed(2, 1...1) + Sent.committed(3, 1...4)
        let expected: [Sent] = [.diff(3, 4)] + history + [.newLeader(4)]
        #expect(Array(leader.sent(two).dropFirst()) == expected)
    }

    @Test("A DIFF continues from the log files into memory when the transactions in memory start a new epoch")
    func historyUpToEpochBegin() throws {
        var leader = try LeaderHarness(
            acceptedEpoch: 3, currentEpoch: 3, lastZxid: zxid(3, 2), history: makeLog(after: zxid(3, 0), (3, 1...2)))
        let two = leader.join(2, current: 2, last: zxid(2, 1))
        leader.perform { $0.historyRead(two, proposals: (1...3).map { proposal(2, $0) }, now: $1) }
        leader.perform { $0.historyRead(two, proposals: [proposal(2, 3)], now: $1) }
        let history = Sent.committed(2, 2...3) + Sent.committed(3, 1...2)
        let expected: [Sent] = [.diff(3, 2)] + history + [.newLeader(4)]
        #expect(Array(leader.sent(two).dropFirst()) == expected)
    }

    @Test(
        "A leader sends a snapshot if its log files do not cover exactly the range that the learner needs",
        arguments: [nil, [], [3, 4], [1, 3, 4], [1], [1, 2, 3, 4, 5]] as [[UInt32]?])
    func historyMissing(counters: [UInt32]?) throws {
        var leader = try leader()
        let three = leader.join(3, current: 2, last: zxid(2, 1))
        _ = leader.actions()
        leader.perform { $0.historyRead(three, proposals: counters?.map { proposal(2, $0) }, now: $1) }
        #expect(leader.actions() == [.needSnapshot(three)])
        #expect(leader.sent(three).count == 1)
        leader.perform { $0.snapshotReady(three, zxid: zxid(3, 0), now: $1) }
        leader.perform { $0.snapshotSent(three, now: $1) }
        #expect(leader.sent(three) == [Sent(.snapshot, zxid(3, 0)), .newLeader(3)])
    }

    @Test("A leader sends a snapshot if the learner's last zxid is from an older epoch and not in the log files")
    func historyOfAnotherEpoch() throws {
        var leader = try leader()
        let three = leader.join(3, current: 2, last: zxid(1, 9))
        _ = leader.actions()
        let proposals = [proposal(1, 8)] + (1...4).map { proposal(2, $0) }
        leader.perform { $0.historyRead(three, proposals: proposals, now: $1) }
        #expect(leader.actions() == [.needSnapshot(three)])
    }

    @Test("A leader disconnects a learner when the log files disappear in the middle of its DIFF")
    func historyLost() throws {
        var leader = try leader()
        let three = leader.join(3, current: 2, last: zxid(2, 1))
        leader.perform { $0.historyRead(three, proposals: [proposal(2, 1), proposal(2, 2)], now: $1) }
        _ = leader.actions()
        leader.perform { $0.historyRead(three, proposals: nil, now: $1) }
        guard case .close(three, .historyLost)? = leader.actions().first else {
            Issue.record("the connection stays")
            return
        }
    }

    @Test("A leader ignores log reads and snapshot completions for a learner that has disconnected")
    func goneMeanwhile() throws {
        var leader = try leader()
        let three = leader.join(3, current: 2, last: zxid(2, 1))
        _ = leader.actions()
        leader.close(three)
        leader.perform { $0.historyRead(three, proposals: nil, now: $1) }
        leader.perform { $0.snapshotReady(three, zxid: zxid(3, 0), now: $1) }
        leader.perform { $0.snapshotSent(three, now: $1) }
        leader.perform { $0.drained(three, now: $1) }
        #expect(leader.actions() == [])
    }
}
