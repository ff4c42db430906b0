import ConclaveCore
import ConclaveStorage
import Testing

@testable import ConclaveConsensus

/// Four of five voters agree, and the fifth is away.
struct FirstElectionTests: ElectionConversation {
    var machine: ElectionMachine
    var now = Instant(milliseconds: 1_000)

    init() throws { machine = try Self.fourth() }

    @Test(
        "An empty server that is no founder waits for an absent voter, until that one votes",
        arguments: [ElectionMachine.Memory.empty, .new, .whole], [false, true])
    mutating func absentVoter(_ memory: ElectionMachine.Memory, isFounder: Bool) {
        machine.memory = memory
        if isFounder { machine.permitFirstStart() }
        start(zxid: 0)
        machine.dialled(ServerID(rawValue: 1), isThere: false, now: now)
        for voter: Int64 in [2, 3, 5] { hear(.looking, leader: 5, zxid: 0, round: 1, from: voter) }
        wait(600_000)
        #expect(machine.absentVoters == [ServerID(rawValue: 1)])
        #expect(machine.state == (memory == .empty && !isFounder ? .looking : .following))
        hear(.looking, leader: 5, zxid: 0, round: 1, from: 1)
        #expect(machine.state == .following)
    }

    @Test(
        "A restored server with an assumed list waits for an absent voter, unless the candidate has had a later epoch",
        arguments: [9, 10] as [Int64])
    mutating func assumedList(candidatesEpoch: Int64) {
        machine.assumeList(in: 9)
        start(zxid: 7, epoch: 9)
        for voter: Int64 in [2, 3, 5] {
            hear(.looking, leader: 5, zxid: 7, round: 1, epoch: candidatesEpoch, from: voter)
        }
        wait(600_000)
        #expect(machine.state == (candidatesEpoch == 9 ? .looking : .following))
        // The last voter has no data, so its vote does not count.
        hear(.looking, leader: 1, zxid: -1, round: 1, from: 1)
        wait(1_000)
        #expect(machine.state == .following)
    }

    @Test(
        "While a voter is absent, only a founder completes the quorum of an empty leader",
        arguments: [1, 7] as [Int64],
        [(.empty, false), (.empty, true), (.new, false)] as [(ElectionMachine.Memory, Bool)])
    mutating func emptyLeader(_ leadersRound: Int64, _ server: (memory: ElectionMachine.Memory, isFounder: Bool)) {
        machine.memory = server.memory
        if server.isFounder { machine.permitFirstStart() }
        start(zxid: 0)
        if leadersRound == 1 { hear(.looking, leader: 5, zxid: 0, round: 1, from: 5) }
        hear(.following, leader: 5, zxid: 0, round: leadersRound, from: 3)
        hear(.leading, leader: 5, zxid: 0, round: leadersRound, from: 5)
        wait(600_000)
        #expect(machine.state == (server.isFounder || server.memory == .new ? .following : .looking))
    }
}
