import ConclaveConsensus
import ConclaveCore
import Testing

/// Agreeing on the epoch: the leader's steps of QuorumProtocol.md, section 7.1.
struct LeaderDiscoveryTests {
    @Test("A new leader chooses an epoch one above the highest accepted epoch in its quorum")
    func epochIsAboveAll() throws {
        var leader = try LeaderHarness(acceptedEpoch: 4)
        #expect(leader.actions() == [])
        _ = leader.introduce(2, acceptedEpoch: 6)
        #expect(leader.actions() == [.saveAcceptedEpoch(7)])
        #expect(leader.machine.phase == .awaitingEpochAcks)
    }

    @Test("A new leader chooses an epoch above its own accepted epoch if that is the highest")
    func ownPromise() throws {
        var leader = try LeaderHarness(acceptedEpoch: 9)
        _ = leader.introduce(2, acceptedEpoch: 6)
        #expect(leader.actions() == [.saveAcceptedEpoch(10)])
    }

    @Test("A leader sends LEADERINFO while it stores the accepted epoch, but proceeds only once that is stored")
    func storedFirst() throws {
        var leader = try LeaderHarness()
        leader.savesAtOnce = false
        let two = leader.introduce(2)
        let three = leader.introduce(3)
        #expect(leader.actions() == [.saveAcceptedEpoch(1)])
        let expected = QuorumPacket(.leaderInfo, zxid: zxid(1, 0), data: [0, 1, 0, 0, 2, 0, 0, 0, 100])
        #expect(leader.packets(two) == [expected])
        #expect(leader.packets(three) == [expected])
        for link in [two, three] { leader.ackEpoch(link, current: 0, last: .zero) }
        #expect(leader.actions() == [] && leader.sent(two) == [])
        leader.perform { $0.savedAcceptedEpoch(now: $1) }
        #expect(leader.actions() == [.saveCurrentEpoch(1)])
    }

    @Test("LEADERINFO matches the bytes captured from Apache, except for an added revalidation level")
    func captured() throws {
        // Heartbeats would add their interval to the packet.
        var leader = try LeaderHarness() { $0.disableHeartbeatsAndLeases() }
        let two = leader.introduce(2)
        let packet = try #require(leader.packets(two).first)
        let hex = "000000110000000100000000000000050001000002ffffffff"
        #expect(packet.bytes.map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined() == hex)
    }

    @Test("An observer's accepted epoch raises the new epoch, but the observer does not count towards the quorum")
    func observersRaise() throws {
        var leader = try LeaderHarness(observers: [4])
        let observer = leader.introduce(4, acceptedEpoch: 8, observer: true)
        #expect(leader.actions() == [])
        _ = leader.introduce(2)
        #expect(leader.actions() == [.saveAcceptedEpoch(9)])
        #expect(leader.sent(observer) == [Sent(.leaderInfo, zxid(9, 0))])
    }

    @Test("An unlisted server, or a voter that joins as an observer, does not count towards choosing the epoch")
    func unlisted() throws {
        var leader = try LeaderHarness()
        _ = leader.introduce(9)
        _ = leader.introduce(3, observer: true)
        #expect(leader.actions() == [])
        #expect(leader.machine.phase == .gatheringEpochs)
    }

    @Test(
        "An unlisted server does not raise the new epoch, however high its accepted epoch is", arguments: [false, true])
    func unlistedEpoch(isObserver: Bool) throws {
        var leader = try LeaderHarness()
        let stranger = leader.introduce(9, acceptedEpoch: 0x7FFF_FFFE, observer: isObserver)
        let two = leader.introduce(2, acceptedEpoch: 4)
        #expect(leader.actions() == [.saveAcceptedEpoch(5)])
        #expect(leader.sent(two) == [Sent(.leaderInfo, zxid(5, 0))])
        #expect(leader.sent(stranger) == [Sent(.leaderInfo, zxid(5, 0))], "It may follow if it can, or leave.")
    }

    @Test("A server that only the pending configuration lists raises the new epoch like any other member")
    func comingEpoch() throws {
        let coming = try ensemble(voters: [1, 2, 3, 4]).with(version: 7)
        var leader = try LeaderHarness(lastSeen: coming)
        _ = leader.introduce(4, acceptedEpoch: 8)
        _ = leader.introduce(2)
        _ = leader.introduce(3)
        #expect(leader.actions().contains(.saveAcceptedEpoch(9)))
    }

    @Test("A learner that connects after the epoch was chosen is sent that epoch, even if it accepted a higher one")
    func lateLearner() throws {
        var leader = try LeaderHarness()
        _ = leader.introduce(2)
        let three = leader.introduce(3, acceptedEpoch: 12)
        #expect(leader.sent(three) == [Sent(.leaderInfo, zxid(1, 0))])
        #expect(leader.actions() == [.saveAcceptedEpoch(1)])
    }

    @Test("A leader steps down when a voter that is not yet connected arrives with a higher accepted epoch")
    func promisedLater() throws {
        func leading() throws -> LeaderHarness {
            var leader = try LeaderHarness(acceptedEpoch: 4)
            _ = leader.lead(with: [2])
            return leader
        }
        var leader = try leading()
        _ = leader.introduce(3, acceptedEpoch: 6)
        #expect(leader.machine.phase == .steppedDown)
        // The leader stays if the learner accepted this very epoch, is no voter, is already connected, or accepted the
        // highest possible epoch.
        leader = try leading()
        _ = leader.introduce(3, acceptedEpoch: 5)
        _ = leader.introduce(9, acceptedEpoch: 6)
        _ = leader.introduce(2, acceptedEpoch: 6)
        _ = leader.introduce(3, acceptedEpoch: 0x7FFF_FFFF)
        #expect(leader.machine.phase == .leading)
    }

    @Test("The only voter of an ensemble becomes the active leader and commits without any learner")
    func single() throws {
        var leader = try LeaderHarness(voters: [1], acceptedEpoch: 2)
        #expect(
            leader.actions() == [.saveAcceptedEpoch(3), .saveCurrentEpoch(3), .activate(epoch: 3)])
        leader.propose()
        leader.synced(zxid(3, 1))
        #expect(leader.actions() == [.commit(through: zxid(3, 1))])
    }

    @Test("During discovery a leader disconnects a learner whose history is newer than its own, and no other")
    func learnerAhead() throws {
        for (current, last, isAhead): (Int64, Zxid, Bool) in [
            (3, zxid(2, 5), false), (3, zxid(2, 6), true), (4, zxid(1, 1), true), (2, zxid(9, 9), false),
        ] {
            var leader = try LeaderHarness(
                voters: [1, 2, 3, 4, 5], acceptedEpoch: 3, currentEpoch: 3, lastZxid: zxid(2, 5))
            let two = leader.introduce(2)
            _ = leader.introduce(3)
            _ = leader.actions()
            leader.ackEpoch(two, current: current, last: last)
            #expect(leader.actions() == (isAhead ? [.close(two, .historyIsNewer(epoch: current, last))] : []))
        }
    }

    @Test("Once a quorum has acknowledged the epoch, a leader truncates a learner that is ahead of it")
    func learnerAheadLater() throws {
        var leader = try LeaderHarness(acceptedEpoch: 3, currentEpoch: 3, lastZxid: zxid(2, 5))
        _ = leader.join(2, current: 3, last: zxid(2, 5))
        let three = leader.join(3, current: 3, last: zxid(2, 8))
        #expect(leader.sent(three).dropFirst().first == Sent(.truncate, zxid(2, 5)))
    }

    @Test("A learner that had already accepted the epoch stays connected but does not count towards its quorum")
    func promisedBefore() throws {
        var leader = try LeaderHarness()
        let two = leader.introduce(2)
        _ = leader.actions()
        leader.ackEpoch(two, current: nil, last: zxid(7, 7))
        #expect(leader.actions() == [])
        #expect(leader.machine.phase == .awaitingEpochAcks)
        _ = leader.join(3)
        #expect(leader.actions() == [.saveCurrentEpoch(1)])
    }

    @Test("A learner without a database does not count towards the quorum that acknowledges the epoch")
    func blankLearner() throws {
        var leader = try LeaderHarness()
        _ = leader.join(2, last: Zxid(rawValue: -1))
        #expect(leader.machine.phase == .awaitingEpochAcks)
    }

    @Test("A leader synchronises followers while it stores its current epoch, but leads only once that is stored")
    func currentEpochFirst() throws {
        var leader = try LeaderHarness()
        leader.savesAtOnce = false
        let two = leader.introduce(2)
        leader.perform { $0.savedAcceptedEpoch(now: $1) }
        leader.ackEpoch(two, current: 0, last: .zero)
        let three = leader.join(3)
        #expect(leader.actions() == [.saveAcceptedEpoch(1), .saveCurrentEpoch(1)])
        for link in [two, three] {
            #expect(leader.sent(link) == [Sent(.leaderInfo, zxid(1, 0)), .diff(0, 0), .newLeader(1)])
            let ack = QuorumPacket(.ack, zxid: zxid(1, 0)).bytes
            leader.perform { $0.received(ack.span, on: link, now: $1) }
        }
        #expect(leader.machine.phase == .awaitingAcks && leader.sent(two) == [])
        leader.perform { $0.savedCurrentEpoch(now: $1) }
        #expect(leader.machine.phase == .leading)
    }

    @Test("The only voter synchronises its observers only after it has stored its current epoch")
    func onlyVoter() throws {
        var leader = try LeaderHarness(voters: [1], observers: [2])
        leader.savesAtOnce = false
        leader.machine = LeaderMachine(
            options: leader.machine.options, configuration: try ensemble(voters: [1], observers: [2]), acceptedEpoch: 0,
            currentEpoch: 0, lastZxid: .zero, history: makeLog(after: .zero), now: leader.now)
        leader.perform { $0.savedAcceptedEpoch(now: $1) }
        let observer = leader.introduce(2, observer: true)
        leader.ackEpoch(observer, current: 0, last: .zero)
        #expect(leader.sent(observer) == [Sent(.leaderInfo, zxid(1, 0))])
        leader.perform { $0.savedCurrentEpoch(now: $1) }
        #expect(leader.sent(observer) == [.diff(0, 0), .newLeader(1)])
    }

    @Test("A leader ignores disk completions that it is not waiting for")
    func strayReceipts() throws {
        var leader = try LeaderHarness()
        leader.perform { $0.savedAcceptedEpoch(now: $1) }
        leader.perform { $0.savedCurrentEpoch(now: $1) }
        leader.synced(zxid(1, 1))
        #expect(leader.machine.phase == .gatheringEpochs)
        #expect(leader.actions() == [])
    }

    @Test("A leader disconnects a learner that has a newer configuration version")
    func newerConfiguration() throws {
        var leader = try LeaderHarness(configuration: try ensemble(voters: [1, 2, 3], version: 5))
        let same = leader.introduce(2, version: 5)
        #expect(leader.sent(same).count == 1)
        _ = leader.actions()
        let newer = leader.introduce(3, version: 6)
        #expect(leader.actions() == [.close(newer, .configurationIsNewer(6))])
    }

    @Test("A leader disconnects a learner that claims the leader's own id")
    func myself() throws {
        var leader = try LeaderHarness()
        let link = leader.introduce(1)
        #expect(leader.actions() == [.close(link, .isMyself)])
        #expect(leader.machine.phase == .gatheringEpochs)
    }

    @Test("Two connections with the same server id count once towards choosing the epoch")
    func twice() throws {
        var leader = try LeaderHarness(voters: [1, 2, 3, 4, 5])
        let old = leader.introduce(2)
        let new = leader.introduce(2)
        #expect(leader.actions() == [])
        #expect(leader.machine.phase == .gatheringEpochs)
        _ = leader.introduce(3)
        #expect(leader.actions() == [.saveAcceptedEpoch(1)])
        #expect(leader.sent(old).count == 1)
        #expect(leader.sent(new).count == 1)
    }

    @Test("A leader closes a server's other connections only when its new connection has caught up")
    func replaced() throws {
        var leader = try LeaderHarness()
        let link = leader.lead(with: [2])[0]
        _ = leader.actions()
        let impostor = leader.introduce(2, acceptedEpoch: 1)
        let new = leader.introduce(2, acceptedEpoch: 1)
        leader.ackEpoch(impostor, current: nil, last: .zero)
        leader.ackEpoch(new, current: nil, last: .zero)
        #expect(leader.actions() == [])
        leader.deliver(QuorumPacket(.ack, zxid: zxid(1, 0)), on: new)
        #expect(
            leader.actions() == [.close(link, .replaced), .close(impostor, .replaced), .synchronised(new, server(2))])
    }

    @Test("A leader synchronises two observers that connect at the same time without a server id")
    func anonymous() throws {
        var leader = try LeaderHarness()
        let first = leader.connect()
        let second = leader.connect()
        for link in [first, second] {
            leader.deliver(QuorumPacket(.observerInfo, zxid: .zero), on: link)
        }
        _ = leader.lead(with: [2])
        #expect(leader.sent(first) == [.diff(0, 0), .newLeader(1)])
        #expect(leader.sent(second) == [.diff(0, 0), .newLeader(1)])
    }

    @Test("A leader sends neither LEADERINFO nor a configuration to a learner with the old protocol version")
    func oldRelease() throws {
        var leader = try LeaderHarness()
        let old = leader.connect()
        var info = LearnerInfo(serverID: server(2), configurationVersion: 0)
        info.protocolVersion = 0
        leader.deliver(QuorumPacket(.followerInfo, zxid: .zero, data: Array(info.data.prefix(12))), on: old)
        #expect(leader.actions() == [.saveAcceptedEpoch(1), .saveCurrentEpoch(1)])
        let packets = leader.packets(old)
        #expect(packets.map(\.kind) == [.diff, .newLeader])
        #expect(packets.last?.data == nil)
    }

    @Test("A leader disconnects a learner at the highest possible epoch, and steps down if it is at that epoch itself")
    func lastEpoch() throws {
        var leader = try LeaderHarness()
        let link = leader.introduce(2, acceptedEpoch: 0x7FFF_FFFF)
        #expect(leader.actions() == [.close(link, .epochIsUsedUp(0x7FFF_FFFF))])
        _ = leader.introduce(3, acceptedEpoch: 0xFFFF_FFFF)
        #expect(leader.actions() == [.saveAcceptedEpoch(1)])
        var last = try LeaderHarness(acceptedEpoch: 0x7FFF_FFFF)
        #expect(last.machine.phase == .steppedDown)
        #expect(last.actions() == [.stepDown(reason: "epoch 2147483647 is the highest possible epoch")])
    }

    @Test("A leader whose weight alone is a quorum becomes active without followers")
    func weights() throws {
        let members = try ensemble(voters: [1, 2, 3]).members
        let configuration = try EnsembleConfiguration(
            members: members,
            groups: [EnsembleConfiguration.Group(id: 1, members: [server(1), server(2), server(3)])],
            weights: [EnsembleConfiguration.Weight(server: server(1), weight: 3)])
        var leader = try LeaderHarness(configuration: configuration)
        #expect(leader.actions().last == .activate(epoch: 1))
    }

    @Test("With two groups, a leader chooses the epoch only once a majority of each group has connected")
    func groups() throws {
        let configuration = try EnsembleConfiguration(
            members: try ensemble(voters: [1, 2, 3, 4, 5, 6]).members,
            groups: [
                EnsembleConfiguration.Group(id: 1, members: [server(1), server(2), server(3)]),
                EnsembleConfiguration.Group(id: 2, members: [server(4), server(5), server(6)]),
            ])
        var leader = try LeaderHarness(configuration: configuration)
        for number: Int64 in [2, 3, 4] { _ = leader.introduce(number) }
        #expect(leader.actions() == [])
        _ = leader.introduce(5)
        #expect(leader.actions() == [.saveAcceptedEpoch(1)])
    }
}
