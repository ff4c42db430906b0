import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

/// How one server counts votes: one event per line, with what it answers.
struct ElectionMachineTests: ElectionConversation {
    var machine: ElectionMachine
    var now = Instant(milliseconds: 1_000)

    init() throws { machine = try Self.fourth() }

    // MARK: Rounds

    @Test("A server that starts an election sends its own vote to every other voter, in order of id")
    mutating func firstBroadcast() {
        start(zxid: 7, epoch: 2)
        let sent = machine.takeActions()
        #expect(sent == [1, 2, 3, 5].map { message(.looking, leader: 4, zxid: 7, round: 1, epoch: 2).to($0) })
        #expect(machine.nextDeadline == now.advanced(byMilliseconds: 200))
    }

    @Test("A worse vote from a later round makes a server join that round, drop its tally and broadcast its own vote")
    mutating func greaterRoundWorse() {
        start(zxid: 7, round: 5)
        hear(.looking, leader: 5, zxid: 8, round: 5, from: 5)
        hear(.looking, leader: 5, zxid: 8, round: 5, from: 1)
        _ = machine.takeActions()
        hear(.looking, leader: 1, zxid: 6, round: 7, from: 1)
        #expect(machine.round == 7)
        #expect(
            machine.takeActions() == [1, 2, 3, 5].map { message(.looking, leader: 4, zxid: 7, round: 7).to($0) })
        // The two old votes for 5 and one new one are no quorum.
        hear(.looking, leader: 5, zxid: 8, round: 7, from: 3)
        wait(150)
        #expect(machine.state == .looking)
    }

    @Test("A better vote from a later round makes a server join that round and broadcast that vote")
    mutating func greaterRoundBetter() {
        start(zxid: 7, round: 5)
        hear(.looking, leader: 2, zxid: 8, round: 7, from: 2)
        #expect(
            machine.takeActions() == [1, 2, 3, 5].map { message(.looking, leader: 2, zxid: 8, round: 7).to($0) })
    }

    @Test("A vote from a later round is compared with the server's own vote, not with the one it had adopted")
    mutating func greaterRoundForgets() {
        start(zxid: 7, round: 5)
        hear(.looking, leader: 5, zxid: 9, round: 5, from: 5)
        _ = machine.takeActions()
        hear(.looking, leader: 3, zxid: 8, round: 7, from: 3)
        #expect(machine.takeActions().first == message(.looking, leader: 3, zxid: 8, round: 7).to(1))
    }

    @Test("A vote from an earlier round is ignored, and its sender is sent the current vote and round")
    mutating func smallerRound() {
        start(zxid: 7, round: 7)
        hear(.looking, leader: 2, zxid: 99, round: 5, from: 2)
        #expect(machine.takeActions() == [message(.looking, leader: 4, zxid: 7, round: 7).to(2)])
    }

    @Test("A better vote from the same round is adopted and sent to every other voter")
    mutating func sameRoundBetter() {
        start(zxid: 7, round: 5)
        hear(.looking, leader: 2, zxid: 8, round: 5, from: 2)
        #expect(machine.takeActions() == [1, 2, 3, 5].map { message(.looking, leader: 2, zxid: 8, round: 5).to($0) })
    }

    @Test("The sender of a worse vote in the same round is sent the current vote, but only once")
    mutating func sameRoundWorse() {
        start(zxid: 7, round: 5)
        hear(.looking, leader: 2, zxid: 6, round: 5, from: 2)
        #expect(machine.takeActions() == [message(.looking, leader: 4, zxid: 7, round: 5).to(2)])
        hear(.looking, leader: 2, zxid: 6, round: 5, from: 2)
        #expect(machine.takeActions().isEmpty)
    }

    @Test("A server that declines to lead votes for the best other candidate, even if its own log is longer")
    mutating func standsAside() {
        machine.start(zxid: Zxid(rawValue: 99), currentEpoch: 2, standsAside: true, now: now)
        _ = machine.takeActions()
        hear(.looking, leader: 2, zxid: 7, round: 1, from: 2)
        #expect(
            machine.takeActions() == [1, 2, 3, 5].map { message(.looking, leader: 2, zxid: 7, round: 1).to($0) })
        hear(.looking, leader: 3, zxid: 7, round: 1, from: 3)
        #expect(machine.takeActions().first == message(.looking, leader: 3, zxid: 7, round: 1).to(1))
    }

    @Test("The election round stays at its maximum value instead of overflowing")
    mutating func lastRound() {
        start(zxid: 7, round: 5)
        hear(.looking, leader: 2, zxid: 6, round: .max, from: 2)
        #expect(machine.round == .max)
        machine.start(zxid: Zxid(rawValue: 7), currentEpoch: 0, now: now)
        #expect(machine.round == .max)
        hear(.looking, leader: 2, zxid: 6, round: .min, from: 2)
        #expect(machine.round == .max)
    }

    @Test("Votes for a non-voter, and votes from a server without a database, are ignored")
    mutating func votesForNobody() {
        start(zxid: 7, round: 5)
        for candidate in [9, 77, .min] as [Int64] {
            hear(.looking, leader: candidate, zxid: 99, round: 6, from: 2)
        }
        hear(.looking, leader: 2, zxid: -1, round: 6, from: 2)
        #expect(machine.round == 5)
        #expect(machine.takeActions().isEmpty)
    }

    // MARK: Joining

    @Test("A server joins a leader that a quorum follows only after that leader itself says that it leads")
    mutating func leaderIsSilent() {
        start(zxid: 7, round: 1)
        hear(.following, leader: 3, zxid: 9, round: 6, epoch: 4, from: 1)
        hear(.following, leader: 3, zxid: 9, round: 6, epoch: 4, from: 2)
        hear(.following, leader: 3, zxid: 9, round: 6, epoch: 4, from: 5)
        #expect(machine.state == .looking)
        hear(.leading, leader: 3, zxid: 9, round: 6, epoch: 4, from: 3)
        #expect(machine.state == .following)
        #expect(machine.round == 6)
    }

    @Test("A server keeps looking when it hears from a leader but from none of its followers")
    mutating func leaderAlone() {
        start(zxid: 7, round: 1)
        hear(.leading, leader: 3, zxid: 9, round: 6, epoch: 4, from: 3)
        #expect(machine.state == .looking)
    }

    @Test("Votes for an established leader form a quorum across rounds and zxids, but not across epochs")
    mutating func settledVotes() {
        start(zxid: 7, round: 1)
        hear(.following, leader: 3, zxid: 9, round: 6, epoch: 4, from: 1)
        hear(.leading, leader: 3, zxid: 9, round: 6, epoch: 5, from: 3)
        hear(.following, leader: 3, zxid: 9, round: 6, epoch: 5, from: 2)
        #expect(machine.state == .looking)
        hear(.following, leader: 3, zxid: 1, round: 2, epoch: 5, from: 1)
        #expect(machine.leader == ServerID(rawValue: 3))
    }

    @Test("Votes for an established leader in the server's own round form a quorum even if their epochs differ")
    mutating func sameRoundSettled() {
        start(zxid: 7, round: 6)
        hear(.following, leader: 3, zxid: 9, round: 6, epoch: 4, from: 1)
        hear(.following, leader: 3, zxid: 9, round: 6, epoch: 5, from: 2)
        hear(.leading, leader: 3, zxid: 9, round: 6, epoch: 5, from: 3)
        #expect(machine.leader == ServerID(rawValue: 3))
    }

    @Test("A server leads if a quorum follows it in its own election round, but not in another round")
    mutating func followedUnknowingly() {
        start(zxid: 7, round: 6)
        for server in [1, 2, 3] as [Int64] { hear(.following, leader: 4, zxid: 7, round: 9, from: server) }
        #expect(machine.state == .looking)
        for server in [1, 2, 3] as [Int64] { hear(.following, leader: 4, zxid: 7, round: 6, from: server) }
        #expect(machine.state == .leading)
    }

    @Test("A server does not join a leader that has become unreachable, even if a quorum follows that leader")
    mutating func leaderGone() {
        start(zxid: 7, round: 1)
        hear(.leading, leader: 3, zxid: 9, round: 6, epoch: 4, from: 3)
        hear(.following, leader: 3, zxid: 9, round: 6, epoch: 4, from: 1)
        machine.peerReachable(ServerID(rawValue: 3), false, now: now)
        hear(.following, leader: 3, zxid: 9, round: 6, epoch: 4, from: 2)
        hear(.following, leader: 3, zxid: 9, round: 6, epoch: 4, from: 5)
        #expect(machine.state == .looking)
    }

    @Test("Votes in the observing state do not count towards the quorum of an established leader")
    mutating func observersSayNothing() {
        start(zxid: 7, round: 1)
        hear(.leading, leader: 3, zxid: 9, round: 6, from: 3)
        for server in [1, 2, 5] as [Int64] { hear(.observing, leader: 3, zxid: 9, round: 6, from: server) }
        #expect(machine.state == .looking)
    }
}
