import ConclaveCore
import ConclaveStorage
import Testing

@testable import ConclaveConsensus

/// Time-outs, pings and the loss of the quorum: QuorumProtocol.md, section 7.5. A tick is 2 s, initLimit 10, syncLimit
/// 5.
struct LeaderLivenessTests {
    private let tick: Int64 = 2000

    /// Lets time pass in steps of half a tick while some learners answer pings.
    private func pass(
        _ leader: inout LeaderHarness, milliseconds: Int64, answering links: [LinkID]
    ) {
        var left = milliseconds
        while left > 0 {
            for link in links {
                leader.deliver(QuorumPacket(.ping, zxid: leader.machine.lastProposed, data: []), on: link)
            }
            let step = min(left, 1000)
            leader.advance(milliseconds: step)
            left -= step
        }
    }

    private func stepsDown(_ leader: inout LeaderHarness) -> Bool {
        leader.actions().contains { if case .stepDown = $0 { true } else { false } }
    }

    // MARK: Whether it still leads

    @Test("A session that has moved does not wait for the interval between pings")
    func pingAfterMove() throws {
        var leader = try LeaderHarness(voters: [1, 2, 3]) { $0.disableHeartbeatsAndLeases() }
        let link = leader.lead(with: [2])[0]
        leader.perform { $0.confirm(now: $1) }
        leader.advance(milliseconds: 1)
        _ = leader.sent(link)
        leader.perform { _ = $0.moved(SessionID(rawValue: 7), to: nil, now: $1) }
        leader.perform { $0.confirm(now: $1) }
        #expect(leader.sent(link).last?.kind == .ping)
    }

    @Test("A leader counts as confirmed as of the send time of the latest ping that a quorum has answered")
    func followed() throws {
        // Heartbeats would hide the timing of the other pings.
        var leader = try LeaderHarness(voters: [1, 2, 3, 4, 5]) { $0.disableHeartbeatsAndLeases() }
        let links = leader.lead(with: [2, 3, 4])
        #expect(leader.machine.followedAt == nil)
        leader.perform { $0.confirm(now: $1) }
        let first = leader.now
        for link in links { #expect(leader.sent(link).map(\.kind) == [.ping]) }
        // Asked for again at once: not before a few milliseconds have passed.
        leader.perform { $0.confirm(now: $1) }
        #expect(leader.sent(links[0]).isEmpty)
        #expect(leader.machine.nextDeadline == first.advanced(byMilliseconds: 5))
        leader.advance(milliseconds: 5)
        #expect(leader.sent(links[0]).map(\.kind) == [.ping])
        let second = leader.now

        let answer = QuorumPacket(.ping, zxid: leader.machine.lastProposed, data: [])
        leader.deliver(answer, on: links[0])
        #expect(leader.machine.followedAt == nil)
        leader.deliver(answer, on: links[0])
        leader.deliver(answer, on: links[1])
        // Two of four others: the second answer of one and the first of the other.
        #expect(leader.machine.followedAt == first)
        leader.deliver(answer, on: links[2])
        leader.deliver(answer, on: links[2])
        #expect(leader.machine.followedAt == second)
        leader.close(links[2])
        leader.close(links[1])
        #expect(leader.machine.followedAt == nil)
    }

    @Test("A leader expects no answer to pings that it sent to a learner before UPTODATE")
    func earlyPings() throws {
        var leader = try LeaderHarness()
        _ = leader.lead(with: [2])
        let three = leader.join(3)
        leader.advance(milliseconds: 1000)
        leader.ack(three, leader.machine.epochStart)
        #expect(leader.sent(three).suffix(2).map(\.kind) == [.ping, .upToDate])
        leader.advance(milliseconds: 1000)
        let sent = leader.now
        leader.deliver(QuorumPacket(.ping, zxid: leader.machine.lastProposed, data: []), on: three)
        #expect(leader.machine.followedAt == sent)
    }

    @Test("A leader that is the only voter counts as confirmed forever, without pings")
    func alone() throws {
        var leader = try LeaderHarness(voters: [1], observers: [2])
        _ = leader.lead(with: [])
        #expect(leader.machine.followedAt == .distantFuture)
    }

    // MARK: Too late

    @Test("A leader that no quorum connects to steps down exactly at initLimit")
    func noEpochs() throws {
        var leader = try LeaderHarness()
        _ = leader.connect()
        leader.advance(milliseconds: 10 * tick - 1)
        #expect(!stepsDown(&leader))
        leader.advance(milliseconds: 1)
        #expect(stepsDown(&leader))
        #expect(leader.machine.phase == .steppedDown)
        #expect(leader.machine.nextDeadline == .distantFuture)
    }

    @Test("A leader allows a full initLimit each for gathering epochs, for ACKEPOCH and for the NEWLEADER quorum")
    func eachStep() throws {
        var leader = try LeaderHarness()
        leader.advance(milliseconds: 10 * tick - 1)
        let two = leader.introduce(2)
        leader.advance(milliseconds: 10 * tick - 1)
        leader.ackEpoch(two, current: 0, last: .zero)
        leader.advance(milliseconds: 10 * tick - 1)
        #expect(!stepsDown(&leader))
        #expect(leader.machine.phase == .awaitingAcks)
        leader.advance(milliseconds: 1)
        #expect(stepsDown(&leader))
    }

    @Test("A snapshot transfer to a follower may take longer than initLimit as long as it makes progress")
    func longSnapshot() throws {
        var leader = try LeaderHarness { $0.forceSnapshotSync = true }
        let two = leader.join(2)
        leader.perform { $0.snapshotReady(two, zxid: .zero, now: $1) }
        for _ in 0..<10 {
            leader.advance(milliseconds: 9 * tick)
            leader.perform { $0.drained(two, now: $1) }
        }
        leader.perform { $0.snapshotSent(two, now: $1) }
        leader.advance(milliseconds: 9 * tick)
        leader.ack(two, zxid(1, 0))
        #expect(leader.machine.phase == .leading)
    }

    @Test("A leader disconnects a learner whose snapshot transfer makes no progress for initLimit")
    func stuckSnapshot() throws {
        var leader = try LeaderHarness { $0.forceSnapshotSync = true }
        var links: [LinkID] = []
        for number: Int64 in [2, 3] {
            let link = leader.join(number)
            leader.perform { $0.snapshotReady(link, zxid: .zero, now: $1) }
            if number == 2 {
                leader.perform { $0.snapshotSent(link, now: $1) }
                leader.ack(link, zxid(1, 0))
            }
            links.append(link)
        }
        _ = leader.actions()
        pass(&leader, milliseconds: 10 * tick, answering: [links[0]])
        #expect(leader.actions() == [])
        pass(&leader, milliseconds: 1000, answering: [links[0]])
        #expect(leader.actions() == [.close(links[1], .silent(milliseconds: 10 * tick))])
    }

    @Test("A leader that has not chosen its epoch after one second steps down when a voter is still looking")
    func lookingVoter() throws {
        var leader = try LeaderHarness()
        leader.advance(milliseconds: 999)
        leader.perform { $0.voterIsLooking(server(2), now: $1) }
        #expect(!stepsDown(&leader), "What comes early may have been said before the election.")
        leader.advance(milliseconds: 1)
        leader.perform { $0.voterIsLooking(server(9), now: $1) }
        #expect(!stepsDown(&leader), "A stranger has no say.")
        leader.perform { $0.voterIsLooking(server(2), now: $1) }
        #expect(stepsDown(&leader))

        var busy = try LeaderHarness()
        _ = busy.introduce(2)
        busy.advance(milliseconds: 1_500)
        busy.perform { $0.voterIsLooking(server(3), now: $1) }
        #expect(!stepsDown(&busy), "The epoch is fixed.")
    }

    @Test(
        "maximumWaitForEpochMilliseconds sets when a looking voter makes a new leader step down; -1 means never",
        arguments: [-1, 0, 3_000])
    func lookingVoterWithLimit(limit: Int64) throws {
        var leader = try LeaderHarness { $0.maximumWaitForEpochMilliseconds = limit }
        leader.advance(milliseconds: 2_999)
        leader.perform { $0.voterIsLooking(server(2), now: $1) }
        #expect(stepsDown(&leader) == (limit == 0))
        leader.advance(milliseconds: 1)
        leader.perform { $0.voterIsLooking(server(2), now: $1) }
        #expect(stepsDown(&leader) == (limit == 3_000))
    }

    @Test("A new leader steps down when its quorum disconnects during discovery, unless it reconnects promptly")
    func leftEarly() throws {
        var leader = try LeaderHarness()
        let two = leader.introduce(2)
        leader.close(two)
        leader.advance(milliseconds: 1000)
        let again = leader.introduce(2)
        leader.advance(milliseconds: 1000)
        #expect(!stepsDown(&leader))
        leader.close(again)
        leader.advance(milliseconds: 1000)
        #expect(!stepsDown(&leader))
        leader.advance(milliseconds: 1000)
        #expect(stepsDown(&leader))
    }

    // MARK: Pings

    @Test("Every half tick a leader sends a ping with its last proposed zxid to each learner past NEWLEADER")
    func pings() throws {
        // Heartbeats would hide the timing of the other pings.
        var leader = try LeaderHarness(observers: [4]) { $0.disableHeartbeatsAndLeases() }
        let links = leader.lead(with: [2])
        leader.propose()
        _ = leader.packets(links[0])
        let late = leader.join(3)
        let waiting = leader.introduce(4, observer: true)
        _ = leader.packets(late)
        _ = leader.packets(waiting)
        leader.advance(milliseconds: 999)
        #expect(leader.packets(links[0]) == [])
        leader.advance(milliseconds: 1)
        let ping = QuorumPacket(.ping, zxid: zxid(1, 1))
        #expect(leader.packets(links[0]) == [ping])
        #expect(leader.packets(late) == [ping])
        #expect(leader.packets(waiting) == [])
        // No quorum has answered that ping, so the next one says that an answer is a second overdue.
        leader.advance(milliseconds: 1000)
        #expect(leader.packets(links[0]) == [QuorumPacket(.ping, zxid: zxid(1, 1), data: [0, 0, 3, 0xE8])])
    }

    @Test("A leader sends no pings before it is active")
    func noEarlyPings() throws {
        var leader = try LeaderHarness()
        let two = leader.join(2)
        _ = leader.packets(two)
        leader.advance(milliseconds: 3000)
        #expect(leader.packets(two) == [])
    }

    @Test("A leader reports the sessions in a ping reply, and only a reply with a zxid confirms its leadership")
    func touches() throws {
        var leader = try LeaderHarness()
        let links = leader.lead(with: [2])
        let touches = [SessionTouch(SessionID(rawValue: 5), timeoutMilliseconds: 4000)]
        leader.deliver(QuorumPacket(.ping, zxid: .zero, data: SessionTouches.encode(touches)), on: links[0])
        leader.deliver(QuorumPacket(.ping, zxid: .zero, data: []), on: links[0])
        leader.deliver(QuorumPacket(.ping, zxid: .zero), on: links[0])
        #expect(leader.actions() == [.touched(links[0], touches)])
        // Without a zxid it answers no ping, and says nothing about when the learner followed.
        leader.perform { $0.confirm(now: $1) }
        leader.deliver(QuorumPacket(.ping, data: SessionTouches.encode(touches)), on: links[0])
        #expect(leader.actions() == [.touched(links[0], touches)] && leader.machine.followedAt == nil)
        leader.deliver(QuorumPacket(.ping, zxid: .zero, data: []), on: links[0])
        #expect(leader.machine.followedAt == leader.now)
    }

    // MARK: Silence

    @Test("A leader disconnects a learner that is silent for syncLimit, and any packet restarts that timeout")
    func silence() throws {
        var leader = try LeaderHarness(voters: [1, 2, 3])
        let links = leader.lead(with: [2, 3])
        pass(&leader, milliseconds: 9000, answering: [links[0]])
        leader.sync(links[1])
        pass(&leader, milliseconds: 10_000, answering: [links[0]])
        #expect(leader.actions() == [])
        pass(&leader, milliseconds: 1000, answering: [links[0]])
        #expect(leader.actions() == [.close(links[1], .silent(milliseconds: 5 * tick))])
    }

    @Test("A leader disconnects a learner that does not introduce itself or acknowledge the epoch within initLimit")
    func silentBeginners() throws {
        var leader = try LeaderHarness()
        let links = leader.lead(with: [2])
        let mute = leader.connect()
        let informed = leader.introduce(3)
        pass(&leader, milliseconds: 10 * tick, answering: links)
        #expect(leader.actions() == [])
        pass(&leader, milliseconds: 1000, answering: links)
        #expect(
            leader.actions() == [
                .close(mute, .silent(milliseconds: 10 * tick)), .close(informed, .silent(milliseconds: 10 * tick)),
            ])
    }

    @Test("A leader does not time out a learner that is only waiting for a quorum to connect")
    func patience() throws {
        var leader = try LeaderHarness(voters: [1, 2, 3, 4, 5])
        let two = leader.introduce(2)
        leader.advance(milliseconds: 10 * tick - 1)
        _ = leader.introduce(3)
        leader.advance(milliseconds: 1000)
        #expect(!leader.actions().contains { if case .close = $0 { true } else { false } })
        #expect(leader.sent(two).count == 1)
    }

    @Test("A leader disconnects a follower that answers pings but does not acknowledge a proposal for syncLimit")
    func slow() throws {
        var leader = try LeaderHarness(voters: [1, 2, 3])
        let links = leader.lead(with: [2, 3])
        leader.propose()
        leader.ack(links[0], zxid(1, 1))
        pass(&leader, milliseconds: 9000, answering: links)
        #expect(leader.actions() == [])
        pass(&leader, milliseconds: 1000, answering: links)
        #expect(leader.actions() == [.close(links[1], .slow(zxid(1, 1)))])
    }

    @Test(
        "A follower that is still receiving a proposal gets initLimit, or unlimited time while it is uncommitted",
        arguments: [true, false])
    func receiving(isCommitted: Bool) throws {
        var leader = try LeaderHarness(voters: [1, 2, 3])
        let links = [2, 3].map { (id: Int64) in
            let (link, info) = (
                leader.connect(), LearnerInfo(serverID: server(id), configurationVersion: 0, leaseMilliseconds: 0)
            )
            leader.deliver(QuorumPacket(.followerInfo, zxid: .zero, data: info.data), on: link)
            return link
        }
        for link in links { leader.ackEpoch(link, current: 0, last: .zero) }
        for link in links { leader.ack(link, leader.machine.epochStart) }
        leader.propose()
        leader.perform { $0.synced(through: zxid(1, 1), now: $1) }
        if isCommitted { leader.ack(links[0], zxid(1, 1)) }
        _ = leader.actions()
        func receive(milliseconds: Int) {
            for _ in 0..<milliseconds / 200 {
                leader.advance(milliseconds: 200)
                for link in links { leader.deliver(QuorumPacket(.ping, data: []), on: link) }
            }
        }
        receive(milliseconds: 19_000)
        #expect(leader.actions() == [])
        receive(milliseconds: 9_000)
        #expect(leader.actions() == (isCommitted ? [.close(links[1], .slow(zxid(1, 1)))] : []))
    }

    @Test("A leader keeps a follower that lags behind but continues to acknowledge proposals")
    func lagging() throws {
        var leader = try LeaderHarness(voters: [1, 2, 3])
        let links = leader.lead(with: [2, 3])
        for counter: UInt32 in 1...40 {
            leader.propose()
            leader.ack(links[0], zxid(1, counter))
            if counter > 5 { leader.ack(links[1], zxid(1, counter - 5)) }
            pass(&leader, milliseconds: 1000, answering: links)
        }
        #expect(!leader.actions().contains { if case .close = $0 { true } else { false } })
    }
}

private func at(_ milliseconds: Int64) -> Instant { Instant(milliseconds: milliseconds) }

struct LeaderLeaseTests {
    @Test("A leader's lease starts at the ping that a quorum answered, and is renewed only while it is in use")
    func renewal() throws {
        var options = EnsembleOptions(myID: 1)
        options.leaseMilliseconds = 100
        let quorum = JointQuorum(try ensemble(voters: [1, 2, 3, 4, 5]), leader: 1)
        var lease = LeaderLease(options)
        lease.pinged(now: at(1_010))
        lease.update([(2, at(1_010), 500)], quorum: quorum)
        #expect(lease.end == nil)
        lease.update([(2, at(1_010), 500), (3, at(1_000), 500)], quorum: quorum)
        #expect(lease.followedAt == at(1_000) && lease.end == at(1_090) && lease.nextPing == .distantFuture)
        #expect(lease.extend(now: at(1_020)) == false)
        #expect(lease.nextPing == at(1_060))
        #expect(lease.extend(now: at(1_091)) == true)
        lease.pinged(now: at(3_091))
        #expect(lease.nextPing == .distantFuture)
    }
}
