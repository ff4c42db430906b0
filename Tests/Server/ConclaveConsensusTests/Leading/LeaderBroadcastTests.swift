import ConclaveCore
import ConclaveStorage
import Testing

@testable import ConclaveConsensus

/// Activation, proposals and commits: QuorumProtocol.md, section 7.4.
struct LeaderBroadcastTests {
    @Test("A leader merges acknowledgements that arrive in one read into a single commit")
    func rowOfAcknowledgements() throws {
        var harness = try LeaderHarness()
        let link = harness.lead(with: [2])[0]
        harness.propose(count: 3)
        harness.synced(Zxid(epoch: 1, counter: 3))
        _ = harness.actions()
        harness.deliver((1...3).flatMap { QuorumPacket(.ack, zxid: Zxid(epoch: 1, counter: $0)).bytes }, on: link)
        #expect(harness.actions() == [.commit(through: Zxid(epoch: 1, counter: 3))])
    }

    @Test("The leader is active when a quorum has acknowledged NEWLEADER, and not before")
    func activation() throws {
        var leader = try LeaderHarness(voters: [1, 2, 3, 4, 5])
        let links = ([2, 3, 4] as [Int64]).map { leader.introduce($0) }
        for link in links { leader.ackEpoch(link, current: 0, last: .zero) }
        for link in links { _ = leader.packets(link) }
        _ = leader.actions()
        leader.ack(links[0], zxid(1, 0))
        #expect(leader.actions() == [])
        #expect(leader.sent(links[0]) == [])
        leader.ack(links[1], zxid(1, 0))
        #expect(
            leader.actions() == [
                .activate(epoch: 1), .synchronised(links[0], server(2)), .synchronised(links[1], server(3)),
            ])
        #expect(leader.sent(links[0]) == [.upToDate])
        #expect(leader.sent(links[1]) == [.upToDate])
        #expect(leader.sent(links[2]) == [])
        #expect(leader.machine.lastCommitted == zxid(1, 0))
        #expect(leader.machine.nextZxid == zxid(1, 1))
        leader.ack(links[2], zxid(1, 0))
        #expect(leader.actions() == [.synchronised(links[2], server(4))])
        #expect(leader.sent(links[2]) == [.upToDate])
    }

    @Test("An observer counts towards no quorum of a leader, even if it is a listed voter that joined as an observer")
    func observersDoNotCount() throws {
        var leader = try LeaderHarness(observers: [4])
        leader.savesAtOnce = true
        let four = leader.introduce(4, observer: true)
        let two = leader.introduce(2)
        leader.ackEpoch(four, current: 0, last: .zero)
        leader.ackEpoch(two, current: 0, last: .zero)
        leader.ack(four, zxid(1, 0))
        let three = leader.join(3, observer: true)
        leader.ack(three, zxid(1, 0))
        #expect(leader.machine.phase == .awaitingAcks)
        leader.ack(two, zxid(1, 0))
        #expect(leader.machine.phase == .leading)
        _ = leader.actions()
        leader.propose()
        leader.synced(zxid(1, 1))
        leader.ack(four, zxid(1, 1))
        leader.ack(three, zxid(1, 1))
        #expect(leader.actions() == [])
    }

    @Test("A leader ignores an acknowledgement of NEWLEADER that names another epoch")
    func foreignAcknowledgement() throws {
        var leader = try LeaderHarness()
        let two = leader.join(2)
        leader.ack(two, zxid(2, 0))
        leader.ack(two, .zero)
        #expect(leader.machine.phase == .awaitingAcks)
    }

    @Test("A leader sends the same PROPOSAL bytes to every follower and none to observers")
    func proposals() throws {
        var leader = try LeaderHarness(observers: [4])
        let observer = leader.introduce(4, observer: true)
        let links = leader.lead(with: [2, 3])
        leader.ackEpoch(observer, current: 0, last: .zero)
        leader.ack(observer, zxid(1, 0))
        _ = leader.packets(observer)
        leader.propose(data: [1, 2, 3])
        let expected = QuorumPacket(.proposal, zxid: zxid(1, 1), data: proposal(1, 1, data: [1, 2, 3]).body)
        #expect(leader.packets(links[0]) == [expected])
        #expect(leader.packets(links[1]) == [expected])
        #expect(leader.packets(observer) == [])
    }

    @Test("A leader commits after its own disk sync and one follower's acknowledgement, in either order")
    func commits() throws {
        for ownFirst in [true, false] {
            var leader = try LeaderHarness()
            let links = leader.lead(with: [2, 3])
            leader.propose()
            _ = leader.packets(links[0])
            if ownFirst { leader.synced(zxid(1, 1)) } else { leader.ack(links[0], zxid(1, 1)) }
            #expect(leader.actions() == [])
            if ownFirst { leader.ack(links[1], zxid(1, 1)) } else { leader.synced(zxid(1, 1)) }
            #expect(leader.actions() == [.commit(through: zxid(1, 1))])
            #expect(leader.sent(links[0]) == [Sent(.commit, zxid(1, 1))])
        }
    }

    @Test("A leader commits before its own disk sync if its followers alone form a quorum")
    func withoutOwn() throws {
        var leader = try LeaderHarness()
        let links = leader.lead(with: [2, 3])
        leader.propose()
        for link in links { leader.ack(link, zxid(1, 1)) }
        #expect(leader.actions() == [.commit(through: zxid(1, 1))])
    }

    @Test("A leader sends observers an INFORM with the proposal's bytes for each committed transaction")
    func informs() throws {
        var leader = try LeaderHarness(observers: [4])
        let links = leader.lead(with: [2])
        let observer = leader.join(4, observer: true)
        leader.ack(observer, zxid(1, 0))
        _ = leader.packets(observer)
        leader.propose(count: 2)
        leader.synced(zxid(1, 2))
        leader.ack(links[0], zxid(1, 2))
        #expect(
            leader.packets(observer) == [
                QuorumPacket(.inform, zxid: zxid(1, 1), data: proposal(1, 1).body),
                QuorumPacket(.inform, zxid: zxid(1, 2), data: proposal(1, 2).body),
            ])
    }

    @Test("A leader may delay INFORMs to a serving observer, except for 100 ms after that observer sent a request")
    func haste() throws {
        var leader = try LeaderHarness(observers: [4])
        let links = leader.lead(with: [2])
        let observer = leader.join(4, observer: true)
        func commit(_ counter: UInt32) {
            leader.propose()
            leader.synced(zxid(1, counter))
            leader.ack(links[0], zxid(1, counter))
        }
        // It does not serve yet.
        commit(1)
        #expect(leader.laterCount == 0)
        leader.ack(observer, zxid(1, 0))
        commit(2)
        #expect(leader.laterCount == 1)
        leader.sync(observer)
        commit(3)
        leader.now = leader.now.advanced(byMilliseconds: 100)
        commit(4)
        #expect(leader.laterCount == 1)
        leader.now = leader.now.advanced(byMilliseconds: 1)
        commit(5)
        #expect(leader.laterCount == 2)
        #expect(leader.sent(observer).filter { $0.kind == .inform } == (1...5).map { Sent(.inform, zxid(1, $0)) })
    }

    @Test("A leader commits in zxid order and treats an acknowledgement as covering all earlier proposals")
    func inOrder() throws {
        var leader = try LeaderHarness()
        let links = leader.lead(with: [2, 3])
        leader.propose(count: 4)
        _ = leader.packets(links[0])
        leader.synced(zxid(1, 2))
        leader.ack(links[0], zxid(1, 3))
        #expect(leader.actions() == [.commit(through: zxid(1, 2))])
        #expect(leader.sent(links[0]) == [Sent(.commit, zxid(1, 1)), Sent(.commit, zxid(1, 2))])
        leader.ack(links[1], zxid(1, 4))
        #expect(leader.actions() == [.commit(through: zxid(1, 3))])
        leader.synced(zxid(1, 4))
        #expect(leader.actions() == [.commit(through: zxid(1, 4))])
        #expect(leader.machine.outstandingCount == 0)
    }

    @Test("A leader ignores acknowledgements that are outdated, repeated, or for zxids that it never proposed")
    func strangeAcknowledgements() throws {
        var leader = try LeaderHarness()
        let links = leader.lead(with: [2])
        leader.propose(count: 2)
        leader.synced(zxid(1, 2))
        for zxid in [zxid(1, 3), zxid(2, 1), Zxid(rawValue: .max), zxid(0, 7), zxid(1, 0), Zxid(rawValue: .min)] {
            leader.ack(links[0], zxid)
        }
        #expect(leader.actions() == [])
        leader.ack(links[0], zxid(1, 1))
        leader.ack(links[0], zxid(1, 1))
        #expect(leader.actions() == [.commit(through: zxid(1, 1))])
    }

    @Test("A follower's acknowledgement of a proposal counts only once that follower has acknowledged NEWLEADER")
    func loggedBeforeEpoch() throws {
        var leader = try LeaderHarness(voters: [1, 2, 3, 4, 5])
        let links = leader.lead(with: [2, 3])
        let four = leader.join(4)
        leader.propose()
        leader.synced(zxid(1, 1))
        leader.ack(links[0], zxid(1, 1))
        leader.ack(four, zxid(1, 1))
        #expect(leader.actions() == [])
        leader.ack(four, zxid(1, 0))
        #expect(
            leader.actions() == [.synchronised(LinkID(rawValue: 3), server(4)), .commit(through: zxid(1, 1))])
    }

    @Test("A follower that reconnects and is truncated must acknowledge the outstanding proposals again")
    func comesBack() throws {
        var leader = try LeaderHarness(voters: [1, 2, 3, 4, 5])
        let links = leader.lead(with: [2, 3])
        leader.propose()
        leader.synced(zxid(1, 1))
        leader.ack(links[0], zxid(1, 1))
        leader.close(links[0])
        let again = leader.join(2, acceptedEpoch: 1, current: 1, last: zxid(1, 1))
        #expect(
            leader.sent(again).dropFirst()
                == [Sent(.truncate, .zero), Sent(.proposal, zxid(1, 1)), .newLeader(1)])
        leader.ack(links[1], zxid(1, 1))
        #expect(!leader.actions().contains(.commit(through: zxid(1, 1))))
        leader.ack(again, zxid(1, 0))
        leader.ack(again, zxid(1, 1))
        #expect(leader.actions().last == .commit(through: zxid(1, 1)))
    }

    @Test("A late acknowledgement on a follower's old connection does not count after the follower was truncated")
    func lateAcknowledgement() throws {
        var leader = try LeaderHarness()
        let old = leader.lead(with: [2])[0]
        leader.propose()
        leader.synced(zxid(1, 1))
        // The follower was killed after sending its acknowledgement, and reconnects before that arrives.
        let again = leader.join(2, acceptedEpoch: 1, current: 1, last: zxid(1, 1))
        #expect(leader.sent(again)[1] == Sent(.truncate, .zero))
        leader.ack(old, zxid(1, 1))
        leader.ack(again, zxid(1, 0))
        #expect(!leader.actions().contains(.commit(through: zxid(1, 1))))
        leader.ack(again, zxid(1, 1))
        #expect(leader.actions().last == .commit(through: zxid(1, 1)))
    }

    @Test("A second connection with a follower's id does not stop new acknowledgements on the first from counting")
    func strangersName() throws {
        var leader = try LeaderHarness()
        let link = leader.lead(with: [2])[0]
        leader.propose()
        _ = leader.join(2, acceptedEpoch: 1, current: 1)
        leader.propose()
        leader.synced(zxid(1, 2))
        leader.ack(link, zxid(1, 1))
        leader.ack(link, zxid(1, 2))
        #expect(leader.actions().last == .commit(through: zxid(1, 2)))
    }

    @Test("A follower's acknowledgement still counts after the follower has disconnected")
    func goneAfterwards() throws {
        var leader = try LeaderHarness()
        let links = leader.lead(with: [2, 3])
        leader.propose()
        leader.ack(links[0], zxid(1, 1))
        leader.close(links[0])
        leader.synced(zxid(1, 1))
        #expect(leader.actions() == [.commit(through: zxid(1, 1))])
    }

    @Test("A leader commits the last zxid of its epoch and then steps down")
    func lastZxid() throws {
        var leader = try LeaderHarness(voters: [1])
        _ = leader.actions()
        leader.machine.skipZxidsForTesting(to: zxid(1, UInt32.max - 3))
        leader.propose(count: 5)
        #expect(leader.machine.nextZxid == nil)
        leader.synced(zxid(1, UInt32.max - 1))
        #expect(
            leader.actions() == [
                .commit(through: zxid(1, UInt32.max - 1)),
                .stepDown(reason: "zxid rollover: the zxids of epoch 1 are used up"),
            ])
    }
}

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
