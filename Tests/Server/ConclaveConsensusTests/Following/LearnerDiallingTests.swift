import ConclaveCore
import ConclaveStorage
import ConclaveWire
import Testing

@testable import ConclaveConsensus

/// How long and how often a learner dials its leader, and how it treats a leader that is still looking.
struct LearnerDiallingTests {
    // MARK: Tries

    @Test("A learner redials its leader with a backoff from 6 to 100 ms and gives up after ten attempts")
    func dialling() {
        var talk = LearnerConversation { $0.initLimit = 100 }
        var waits: [Int64] = []
        while waits.count < 20, talk.did() == ["connect"] {
            let start = talk.time
            talk.machine.connectFailed(reason: "refused", now: talk.now)
            guard !talk.machine.hasEnded else { break }
            #expect(talk.did() == [])
            talk.pass(talk.machine.nextDeadline.milliseconds(since: talk.now))
            waits.append(talk.time - start)
        }
        #expect(waits == [6, 12, 25, 50, 100, 100, 100, 100, 100])
        #expect(talk.did() == ["look again"])
    }

    @Test("A learner stops dialling its leader at connectToLeaderLimit, even during an attempt or a backoff")
    func diallingLimit() {
        var talk = LearnerConversation { $0.connectToLeaderLimit = 3 }
        _ = talk.did()
        talk.pass(299)
        #expect(talk.did() == [])
        talk.pass(1)
        #expect(talk.did() == ["look again"])

        talk = LearnerConversation { $0.connectToLeaderLimit = 1 }
        talk.time += 99
        talk.machine.connectFailed(reason: "refused", now: talk.now)
        #expect(talk.machine.nextDeadline == Instant(milliseconds: 10_100))
        _ = talk.did()
        talk.pass(1)
        #expect(talk.did() == ["look again"])
    }

    @Test(
        "Dialling the leader works with extreme values for the retry delay and the number of attempts",
        arguments: [Int64.min, -1, 0, 1, .max], [Int.min, 0, 1, .max])
    func diallingNumbers(retry: Int64, tries: Int) {
        var talk = LearnerConversation {
            $0.connectRetryMilliseconds = retry
            $0.connectTries = tries
            $0.initLimit = .max
        }
        for _ in 0..<50 where !talk.machine.hasEnded {
            talk.machine.connectFailed(reason: "refused", now: talk.now)
            guard !talk.machine.hasEnded else { break }
            #expect(talk.machine.nextDeadline > talk.now)
            talk.pass(talk.machine.nextDeadline.milliseconds(since: talk.now))
        }
        #expect(talk.machine.hasEnded == (tries <= 1 || tries == .max ? tries <= 1 : true))
    }

    @Test("Two close events while a learner dials its leader count as one failed attempt")
    func closedWhileDialling() {
        var talk = LearnerConversation()
        _ = talk.did()
        talk.machine.closed(now: talk.now)
        talk.machine.closed(now: talk.now)
        #expect(!talk.machine.hasEnded)
        talk.pass(6)
        #expect(talk.did() == ["connect"])
    }

    @Test("A learner redials a leader that closes the connection before sending anything, up to ten attempts")
    func turnedAway() {
        var talk = LearnerConversation { $0.initLimit = 100 }
        var tries = 0
        while talk.did() == ["connect"], tries < 20 {
            tries += 1
            talk.connect()
            #expect(talk.did() == ["followerInfo 0x100000000"])
            talk.machine.closed(now: talk.now)
            talk.pass(talk.machine.nextDeadline.milliseconds(since: talk.now))
        }
        #expect(tries == 10)
        #expect(talk.machine.hasEnded)

        talk = LearnerConversation()
        talk.connect()
        talk.machine.closed(now: talk.now)
        talk.pass(6)
        talk.connect()
        _ = talk.did()
        talk.leaderInfo(epoch: 2)
        #expect(talk.did() == ["save accepted 2"])
    }

    @Test("A learner leaves a leader that closes the connection in the middle of its first packet")
    func closedInFirstPacket() {
        var talk = LearnerConversation()
        talk.connect()
        _ = talk.did()
        talk.receive([0, 0])
        talk.machine.closed(now: talk.now)
        #expect(talk.did() == ["look again"])
    }

    // MARK: A leader that is still looking

    @Test("A learner stops dialling at once when a vote shows that its leader is still looking")
    func lookingLeader() {
        var talk = LearnerConversation()
        talk.machine.leaderIsLooking(isLate: false)
        #expect(talk.did() == ["connect", "look again"])
        talk = LearnerConversation()
        talk.machine.connectFailed(reason: "refused", now: talk.now)
        talk.machine.leaderIsLooking(isLate: false)
        #expect(talk.did() == ["connect", "look again"])
    }

    @Test("A connected learner leaves a looking leader only if a connection to it has closed or the vote is late")
    func lookingLeaderWithConnection() {
        var talk = LearnerConversation()
        talk.connect()
        talk.machine.leaderIsLooking(isLate: false)
        #expect(!talk.machine.hasEnded)
        talk.machine.closed(now: talk.now)
        #expect(talk.machine.hasEnded)

        talk = LearnerConversation()
        talk.connect()
        talk.machine.closed(now: talk.now)
        talk.pass(6)
        talk.connect()
        talk.machine.leaderIsLooking(isLate: false)
        #expect(talk.machine.hasEnded)

        talk = LearnerConversation()
        talk.connect()
        talk.machine.leaderIsLooking(isLate: true)
        #expect(talk.machine.hasEnded)
    }

    @Test("A learner ignores its leader's looking votes once the leader has sent bytes on the connection")
    func lookingLeaderThatSpoke() {
        var talk = LearnerConversation()
        talk.connect()
        talk.receive([0, 0])
        talk.machine.leaderIsLooking(isLate: true)
        #expect(!talk.machine.hasEnded)
        talk = LearnerConversation()
        talk.discover()
        talk.machine.leaderIsLooking(isLate: true)
        #expect(!talk.machine.hasEnded)
        talk = LearnerConversation()
        talk.serve()
        talk.machine.leaderIsLooking(isLate: true)
        #expect(talk.machine.isServing)
    }
}

struct LeaderDialerTests {
    @Test("The leader dialer backs off from 6 to 100 ms and stops at its attempt limit or its deadline")
    func delays() {
        let options = EnsembleOptions(myID: 1)
        var dialer = LeaderDialer(options, now: .start)
        var late = dialer
        let delays = (0..<10).map { _ in dialer.failed(options, now: .start)?.milliseconds(since: .start) }
        #expect(delays == [6, 12, 25, 50, 100, 100, 100, 100, 100, nil])
        #expect(late.failed(options, now: dialer.deadline) == nil)
    }
}
