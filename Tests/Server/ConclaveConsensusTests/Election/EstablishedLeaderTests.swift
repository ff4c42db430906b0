import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

/// How a looking server treats leaders that are already elected, and the leader that it has just lost.
struct EstablishedLeaderTests: ElectionConversation {
    var machine: ElectionMachine
    var now = Instant(milliseconds: 1_000)

    init() throws { machine = try Self.fourth() }

    @Test(
        "A server on files copied from another server does not follow a leader that is behind a known voter",
        arguments: [7, 9])
    mutating func borrowedFiles(leadersZxid: Int64) {
        machine.memory = .borrowed
        start(zxid: 7, epoch: 1)
        for server in [1, 2, 3] as [Int64] { hear(.looking, leader: server, zxid: 7, round: 1, epoch: 1, from: server) }
        hear(.looking, leader: 5, zxid: 9, round: 1, epoch: 1, from: 5)
        #expect(machine.takeActions().contains(.heardAllVoters))
        for server in [1, 2, 3] as [Int64] {
            hear(server == 3 ? .leading : .following, leader: 3, zxid: leadersZxid, round: 9, epoch: 1, from: server)
        }
        #expect(machine.state == (leadersZxid == 9 ? .following : .looking))
    }

    @Test("A server that joins the round and declines to lead is sent the current vote at once, and only once")
    mutating func joinerStandsAside() {
        start(zxid: 7, epoch: 1, round: 6)
        for _ in 0..<2 { hear(.looking, leader: .min, zxid: .min, round: 6, epoch: .min, from: 5) }
        #expect(
            machine.takeActions().count { if case .send(_, ServerID(rawValue: 5)) = $0 { true } else { false } } == 1)
    }

    // MARK: A leader that needs this server

    @Test("A server joins a leader that needs only its vote for a quorum after 200 ms without another candidate")
    mutating func leaderLackingQuorum() {
        start(zxid: 7, epoch: 1, round: 6)
        hear(.leading, leader: 5, zxid: 7, round: 5, epoch: 1, from: 5)
        hear(.following, leader: 5, zxid: 7, round: 5, epoch: 1, from: 1)
        wait(199)
        #expect(machine.state == .looking)
        wait(1)
        #expect(machine.state == .following)
        #expect(machine.leader == ServerID(rawValue: 5))
        #expect(machine.round == 5)
    }

    @Test(
        "A server does not join a leader that needed its vote but has started looking again", arguments: [5, Int64.min])
    mutating func leaderInNeedHasGivenUp(vote: Int64) {
        start(zxid: 7, epoch: 1, round: 6)
        hear(.leading, leader: 5, zxid: 7, round: 5, epoch: 1, from: 5)
        hear(.following, leader: 5, zxid: 7, round: 5, epoch: 1, from: 1)
        hear(.looking, leader: vote, zxid: 7, round: 6, epoch: 1, from: 5)
        wait(1_000)
        #expect(machine.state == .looking)
    }

    @Test("A server does not join a leader that would lack a quorum even with its vote")
    mutating func leaderWithoutFollowers() {
        start(zxid: 7, epoch: 1, round: 6)
        hear(.leading, leader: 5, zxid: 7, round: 5, epoch: 1, from: 5)
        wait(1_000)
        #expect(machine.state == .looking)
    }

    @Test("A server does not complete the quorum of a leader that it has heard of only from followers")
    mutating func followersOfSomebody() {
        start(zxid: 7, epoch: 1, round: 6)
        for server in [1, 2] as [Int64] {
            hear(.following, leader: 5, zxid: 7, round: 5, epoch: 1, from: server)
        }
        wait(1_000)
        #expect(machine.state == .looking)
    }

    @Test(
        "A server does not complete the quorum of a leader whose history is older than its own",
        arguments: [(8, 1), (7, 2), (1, 2)])
    mutating func aheadOfTheLeader(zxid: Int64, epoch: Int64) {
        start(zxid: zxid, epoch: epoch, round: 6)
        hear(.leading, leader: 5, zxid: 7, round: 5, epoch: 1, from: 5)
        hear(.following, leader: 5, zxid: 7, round: 5, epoch: 1, from: 1)
        wait(1_000)
        #expect(machine.state == .looking)
    }

    @Test("A server does not complete the quorum of a leader that has become unreachable")
    mutating func leaderInNeedIsGone() {
        start(zxid: 7, epoch: 1, round: 6)
        hear(.leading, leader: 5, zxid: 7, round: 5, epoch: 1, from: 5)
        hear(.following, leader: 5, zxid: 7, round: 5, epoch: 1, from: 1)
        machine.peerReachable(ServerID(rawValue: 5), false, now: now)
        wait(1_000)
        #expect(machine.state == .looking)
    }

    @Test("A quorum of looking servers takes precedence over a leader that needs this server's vote")
    mutating func othersComeFirst() {
        start(zxid: 7, epoch: 1, round: 6)
        hear(.leading, leader: 5, zxid: 7, round: 5, epoch: 1, from: 5)
        hear(.following, leader: 5, zxid: 7, round: 5, epoch: 1, from: 1)
        wait(190)
        for server in [2, 3] as [Int64] { hear(.looking, leader: 4, zxid: 7, round: 6, epoch: 1, from: server) }
        wait(10)
        #expect(machine.state == .looking)
        wait(190)
        #expect(machine.state == .leading)
    }

    @Test("Of two leaders that each need this server's vote, the server joins the one with the newer history")
    mutating func twoLeaders() {
        start(zxid: 7, epoch: 1, round: 6)
        hear(.leading, leader: 5, zxid: 8, round: 5, epoch: 1, from: 5)
        hear(.following, leader: 5, zxid: 8, round: 5, epoch: 1, from: 1)
        hear(.leading, leader: 3, zxid: 7, round: 4, epoch: 2, from: 3)
        hear(.following, leader: 3, zxid: 7, round: 4, epoch: 2, from: 2)
        wait(200)
        #expect(machine.leader == ServerID(rawValue: 3))
    }

    @Test("An observer does not join a leader that is one vote short of a quorum")
    func observer() throws {
        var observer = ElectionMachine(
            options: EnsembleOptions(myID: ServerID(rawValue: 9)),
            configuration: try EnsembleConfiguration(text: Self.five))
        observer.start(zxid: .zero, currentEpoch: 0, now: now)
        for (server, state) in [(5, .leading), (1, .following)] as [(Int64, PeerState)] {
            let heard = ElectionNotification(
                state: state, leader: ServerID(rawValue: 5), zxid: Zxid(rawValue: 7), round: 5, peerEpoch: 1,
                configuration: [])
            observer.received(heard, from: ServerID(rawValue: server), now: now)
        }
        observer.tick(now: now.advanced(byMilliseconds: 1_000))
        #expect(observer.state == .looking)
    }

    // MARK: A leader that was lost

    /// Four voters that look, this one among them and agreed on it; 5 says nothing.
    private mutating func lose(_ leader: Int64?) {
        for server in [1, 2, 3, 5] as [Int64] { machine.peerReachable(ServerID(rawValue: server), true, now: now) }
        machine.start(
            zxid: Zxid(rawValue: 7), currentEpoch: 1, lostLeader: leader.map { ServerID(rawValue: $0) }, now: now)
        for server in [1, 2, 3] as [Int64] { hear(.looking, leader: 4, zxid: 7, round: 1, epoch: 1, from: server) }
    }

    @Test("An election does not wait for the vote of the lost leader, even if it still appears connected")
    mutating func lostLeader() {
        lose(5)
        #expect(machine.state == .leading)
    }

    @Test("An election waits 20 ms for the vote of a connected voter that is not the lost leader")
    mutating func noLostLeader() {
        lose(nil)
        #expect(machine.state == .looking)
        wait(20)
        #expect(machine.state == .leading)
    }

    @Test("An election waits for the lost leader like any other voter once that server has sent a vote")
    mutating func lostLeaderComesBack() {
        for server in [1, 2, 3, 5] as [Int64] { machine.peerReachable(ServerID(rawValue: server), true, now: now) }
        machine.start(zxid: Zxid(rawValue: 7), currentEpoch: 1, lostLeader: ServerID(rawValue: 5), now: now)
        hear(.looking, leader: 5, zxid: 3, round: 1, epoch: 1, from: 5)
        for server in [1, 2, 3] as [Int64] { hear(.looking, leader: 4, zxid: 7, round: 1, epoch: 1, from: server) }
        // It has not come round to this candidate yet.
        #expect(machine.state == .looking)
        hear(.looking, leader: 4, zxid: 7, round: 1, epoch: 1, from: 5)
        #expect(machine.state == .leading)
    }

    @Test("The next election waits again for the vote of a leader that was lost before the previous one")
    mutating func lostLeaderIsForgotten() {
        lose(5)
        machine.start(zxid: Zxid(rawValue: 7), currentEpoch: 1, now: now)
        for server in [1, 2, 3] as [Int64] { hear(.looking, leader: 4, zxid: 7, round: 2, epoch: 1, from: server) }
        #expect(machine.state == .looking)
    }
}
