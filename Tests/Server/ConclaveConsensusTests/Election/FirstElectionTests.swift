import ConclaveConsensus
import ConclaveCore
import ConclaveWire
import Testing

/// Four of five voters agree, and the fifth is away.
struct FirstElectionTests: ElectionConversation {
    var machine: ElectionMachine
    var now = Instant(milliseconds: 1_000)

    init() throws { machine = try Self.fourth() }

    @Test(
        "Only an empty server that must bootstrap with all voters waits for an absent voter, until that one votes",
        arguments: [ElectionMachine.Memory.empty, .new, .whole], [true, false])
    mutating func absentVoter(_ memory: ElectionMachine.Memory, _ beginsWithAll: Bool) {
        (machine.memory, machine.beginsWithAllVoters) = (memory, beginsWithAll)
        start(zxid: 0)
        machine.dialled(ServerID(rawValue: 1), isThere: false, now: now)
        for voter: Int64 in [2, 3, 5] { hear(.looking, leader: 5, zxid: 0, round: 1, from: voter) }
        wait(600_000)
        #expect(machine.absentVoters == [ServerID(rawValue: 1)])
        #expect(machine.state == (memory == .empty && beginsWithAll ? .looking : .following))
        hear(.looking, leader: 5, zxid: 0, round: 1, from: 1)
        #expect(machine.state == .following)
    }

    @Test(
        "An empty server that must bootstrap with all voters does not complete the quorum of an empty leader",
        arguments: [1, 7] as [Int64], [true, false])
    mutating func emptyLeader(_ leadersRound: Int64, _ beginsWithAll: Bool) {
        (machine.memory, machine.beginsWithAllVoters) = (.empty, beginsWithAll)
        start(zxid: 0)
        if leadersRound == 1 { hear(.looking, leader: 5, zxid: 0, round: 1, from: 5) }
        hear(.following, leader: 5, zxid: 0, round: leadersRound, from: 3)
        hear(.leading, leader: 5, zxid: 0, round: leadersRound, from: 5)
        wait(600_000)
        #expect(machine.state == (beginsWithAll ? .looking : .following))
    }
}
