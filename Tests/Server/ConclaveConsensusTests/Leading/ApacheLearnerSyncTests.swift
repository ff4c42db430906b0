import ConclaveCore
import ConclaveWire
import Testing

@testable import ConclaveConsensus

/// Apache's followers before 3.8.5 and 3.9.2 store the epoch before they log the transactions of a DIFF.
@Suite("Synchronising a learner that may store its epoch before its history")
struct ApacheLearnerSyncTests {
    /// A leader of epoch 2 whose log ends with the five transactions of epoch 1.
    private func leader(savesAtOnce: Bool = true) throws -> LeaderHarness {
        var history = CommittedLog(after: .zero, options: EnsembleOptions(myID: server(1)))
        for counter: UInt32 in 1...5 { history.append(proposal(1, counter)) }
        var leader = try LeaderHarness(
            observers: [4], acceptedEpoch: 1, currentEpoch: 1, lastZxid: zxid(1, 5), history: history)
        leader.savesAtOnce = savesAtOnce
        return leader
    }

    @Test(
        "A leader sends NEWLEADER to an Apache follower only after storing the epoch, to a Conclave one at once",
        arguments: [false, true])
    func order(isApache: Bool) throws {
        var leader = try leader(savesAtOnce: false)
        let link = leader.introduce(2, acceptedEpoch: 1)
        leader.perform { $0.savedAcceptedEpoch(now: $1) }
        _ = leader.sent(link)
        leader.ackEpoch(link, current: 1, last: zxid(1, 5), isApache: isApache)
        #expect(leader.sent(link) == (isApache ? [] : [.diff(1, 5), .newLeader(2)]))
        leader.perform { $0.savedCurrentEpoch(now: $1) }
        #expect(leader.sent(link) == (isApache ? [.diff(1, 5), .newLeader(2)] : []))
    }

    @Test(
        "Before a quorum has the new epoch, a lagging Apache voter gets a snapshot and a Conclave voter a DIFF",
        arguments: [false, true])
    func lagging(isApache: Bool) throws {
        var leader = try leader()
        let link = leader.introduce(2, acceptedEpoch: 1)
        leader.ackEpoch(link, current: 1, last: zxid(1, 3), isApache: isApache)
        #expect(leader.actions().contains(.needSnapshot(link)) == isApache)
        #expect(leader.sent(link).contains(.diff(1, 5)) == !isApache)
    }

    @Test("A lagging Apache observer gets a DIFF, because it cannot win an election")
    func observer() throws {
        var leader = try leader()
        _ = leader.join(2, acceptedEpoch: 1, current: 1, last: zxid(1, 5))
        let link = leader.introduce(4, acceptedEpoch: 1, observer: true)
        leader.ackEpoch(link, current: 1, last: zxid(1, 3), isApache: true)
        #expect(leader.machine.phase == .awaitingAcks && leader.sent(link).contains(.diff(1, 5)))
    }

    @Test("A lagging Apache voter gets a DIFF once a quorum has the epoch")
    func established() throws {
        var leader = try leader()
        _ = leader.lead(with: [2], last: zxid(1, 5), current: 1)
        let link = leader.introduce(3, acceptedEpoch: 1)
        leader.ackEpoch(link, current: 1, last: zxid(1, 3), isApache: true)
        #expect(leader.sent(link).contains(.diff(1, 5)))
    }
}
