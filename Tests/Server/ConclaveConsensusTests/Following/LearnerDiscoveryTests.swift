import ConclaveCore
import ConclaveStorage
import Testing

@testable import ConclaveConsensus

/// Dialling the leader and promising to follow it.
struct LearnerDiscoveryTests {
    // MARK: Introduction

    @Test("A follower dials its leader at once and sends FOLLOWERINFO with its accepted epoch")
    func introduction() throws {
        var talk = LearnerConversation(accepted: 4, configuration: LearnerConversation.configuration(version: 9))
        #expect(talk.did() == ["connect"])
        talk.connect()
        guard case .send(let bytes)? = talk.actions().first else { return #expect(Bool(false)) }
        var decoder = QuorumPacketDecoder()
        decoder.append(bytes.span)
        let packet = try #require(try decoder.next())
        #expect(packet.kind == .followerInfo)
        #expect(packet.zxid == Zxid(rawValue: 0x4_0000_0000))
        var expected = LearnerInfo(serverID: ServerID(rawValue: 1), configurationVersion: 9)
        expected.leaseMilliseconds = 20
        #expect(LearnerInfo(packet.data) == expected)
    }

    @Test("An observer introduces itself to the leader with OBSERVERINFO")
    func observer() {
        var talk = LearnerConversation(role: .observer)
        talk.connect()
        #expect(talk.did() == ["connect", "observerInfo 0x100000000"])
    }

    // MARK: The epoch

    @Test("A learner stores a newer epoch on disk before it acknowledges that epoch")
    func newerEpoch() {
        var talk = LearnerConversation(accepted: 1, current: 1, last: 0x1_0000_0005)
        talk.connect()
        _ = talk.did()
        talk.leaderInfo(epoch: 2)
        #expect(talk.did() == ["save accepted 2"])
        talk.pass(100_000)
        #expect(talk.did() == [], "The own disk is at work; that is nobody's silence.")
        talk.machine.savedAcceptedEpoch(now: talk.now)
        #expect(talk.did() == ["ackEpoch 0x100000005 1"])
    }

    @Test("A learner records from LEADERINFO whether its leader confirms sessions", arguments: [true, false])
    func confirmation(_ isConfirming: Bool) {
        var talk = LearnerConversation(accepted: 1)
        talk.connect()
        talk.receive(.leaderInfo, 2 << 32, data: LeaderInfo(revalidation: isConfirming ? .confirmed : .plain).data)
        #expect(talk.machine.leaderRevalidation == (isConfirming ? .confirmed : .plain))
    }

    @Test("A learner that has already accepted the leader's epoch acknowledges it without a new promise")
    func sameEpoch() {
        var talk = LearnerConversation(accepted: 2, current: 1)
        talk.connect()
        _ = talk.did()
        talk.leaderInfo(epoch: 2)
        #expect(talk.did() == ["ackEpoch 0x100000005 none"])
    }

    @Test("An observer follows a leader below its accepted epoch, but not one below its current epoch")
    func observersPromise() {
        var talk = LearnerConversation(role: .observer, accepted: 3, current: 2)
        talk.connect()
        _ = talk.did()
        talk.leaderInfo(epoch: 2)
        #expect(talk.did() == ["ackEpoch 0x100000005 none"])
        talk = LearnerConversation(role: .observer, accepted: 4, current: 3)
        talk.connect()
        _ = talk.did()
        talk.leaderInfo(epoch: 2)
        #expect(talk.did() == ["look again"])
    }

    @Test("A follower leaves a leader whose epoch is older than the follower's accepted epoch")
    func olderEpoch() {
        var talk = LearnerConversation(accepted: 3)
        talk.connect()
        _ = talk.did()
        talk.leaderInfo(epoch: 2)
        #expect(talk.did() == ["look again"])
    }

    @Test("A learner leaves a leader whose epoch is negative")
    func negativeEpoch() {
        var talk = LearnerConversation(accepted: 0)
        talk.connect()
        _ = talk.did()
        talk.leaderInfo(epoch: -1)
        #expect(talk.did() == ["look again"])
    }

    @Test("A learner without a database reports in ACKEPOCH that it has no last zxid")
    func blank() {
        var talk = LearnerConversation(accepted: 0, current: 0, last: -1)
        talk.connect()
        _ = talk.did()
        talk.leaderInfo(epoch: 1)
        talk.machine.savedAcceptedEpoch(now: talk.now)
        #expect(talk.did() == ["save accepted 1", "ackEpoch 0"])
    }

    @Test("A learner leaves a leader whose first packet is not LEADERINFO", arguments: QuorumPacket.Kind.allCases)
    func firstPacket(kind: QuorumPacket.Kind) {
        guard kind != .leaderInfo else { return }
        var talk = LearnerConversation()
        talk.connect()
        _ = talk.did()
        talk.receive(kind, 0x2_0000_0000)
        #expect(talk.did() == ["look again"])
    }

    @Test(
        "A learner leaves a leader whose LEADERINFO lacks the protocol version of ZooKeeper 3.4 or later",
        arguments: [nil, [], [0, 0, 0, 1], [0, 1, 0]] as [[UInt8]?])
    func oldProtocol(data: [UInt8]?) {
        var talk = LearnerConversation()
        talk.connect()
        _ = talk.did()
        talk.receive(.leaderInfo, 0x2_0000_0000, data: data)
        #expect(talk.did() == ["look again"])
    }

    @Test("A learner leaves a leader that is silent for initLimit, in every phase before serving")
    func silence() {
        func isLeftOnTime(_ talk: inout LearnerConversation) {
            _ = talk.did()
            talk.pass(999)
            #expect(talk.did() == [])
            talk.pass(1)
            #expect(talk.did() == ["look again"] || talk.did() == ["look again, stale"] || talk.machine.hasEnded)
        }
        var talk = LearnerConversation()
        talk.connect()
        isLeftOnTime(&talk)

        talk = LearnerConversation()
        talk.discover()
        isLeftOnTime(&talk)

        talk = LearnerConversation()
        talk.discover()
        talk.receive(.diff, 0x1_0000_0005)
        isLeftOnTime(&talk)

        talk = LearnerConversation()
        talk.discover()
        talk.receive(.snapshot, 0x1_0000_0009)
        isLeftOnTime(&talk)

        talk = LearnerConversation()
        talk.discover()
        talk.receive(.diff, 0x1_0000_0005)
        talk.receive(.newLeader, 0x2_0000_0000)
        talk.machine.savedCurrentEpoch(now: talk.now)
        isLeftOnTime(&talk)
    }

    @Test("A learner whose connection closes after LEADERINFO starts an election and ignores all later events")
    func closed() {
        var talk = LearnerConversation()
        talk.discover()
        talk.machine.closed(now: talk.now)
        #expect(talk.did() == ["look again"])
        talk.leaderInfo(epoch: 2)
        talk.connect()
        talk.machine.connectFailed(reason: "refused", now: talk.now)
        talk.machine.closed(now: talk.now)
        talk.machine.savedAcceptedEpoch(now: talk.now)
        talk.machine.savedCurrentEpoch(now: talk.now)
        talk.machine.truncated(now: talk.now)
        talk.machine.snapshotWritten(now: talk.now)
        talk.sync(5)
        talk.pass(100_000)
        #expect(talk.did() == [])
        #expect(talk.machine.nextDeadline == .distantFuture)
    }
}

struct EpochDiscoveryTests {
    @Test(
        "ACKEPOCH carries a current epoch only for a new promise from a learner that has lost no data",
        arguments: [5, 6] as [Int64], [false, true])
    func promise(epoch: Int64, hasForgotten: Bool) throws {
        var discovery = EpochDiscovery(accepted: 5, current: 3, wantsSnapshotIn: nil, moves: .unknown)
        let answer = discovery.offered(
            epoch, LeaderInfo(revalidation: .confirmed, beatMilliseconds: 0), to: .participant)
        #expect(answer == (epoch == 6 ? .promise : .followWithoutPromise))
        let packet = discovery.acknowledgement(lastZxid: zxid(3, 1), claim: nil, hasForgotten: hasForgotten)
        #expect(try AckEpoch(packet.data).currentEpoch == (epoch == 6 && !hasForgotten ? 3 : nil))
    }
}
