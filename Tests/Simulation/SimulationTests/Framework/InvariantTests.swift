import ConclaveCore
import ConclaveSimulator
import Testing

/// Each invariant by itself: a sequence that is right, and the same with one thing wrong.
@Suite struct InvariantTests {
    private func zxid(_ epoch: UInt32, _ counter: UInt32) -> Zxid { Zxid(epoch: epoch, counter: counter) }

    private func entry(
        _ epoch: UInt32, _ counter: UInt32, _ content: UInt64 = 1, session: Int64 = 9, cxid: Int32? = nil,
        kind: LogEntry.Kind = .request
    ) -> LogEntry {
        LogEntry(
            zxid: zxid(epoch, counter), kind: kind, session: SessionID(rawValue: session),
            cxid: cxid ?? Int32(epoch * 100 + counter), fingerprint: content)
    }

    /// Three voters that lead, log and apply.
    private struct Court {
        var judge = Judge(servers: 3, voters: 0b111)
        var time: Int64 = 0
        var broken: Violation?

        mutating func say(_ server: Int, _ observations: Observation..., until: Int64 = 0) {
            for observation in observations where broken == nil {
                time += 1
                broken = judge.observe(observation, by: server, at: time, until: until)
            }
        }

        /// Logs an entry, durably, on some servers.
        mutating func log(_ entry: LogEntry, on servers: Int...) {
            for server in servers { say(server, .logged(entry), .durable(through: entry.zxid)) }
        }
    }

    /// Epoch 1 is led by server 0, everybody serves, 1.1 and 1.2 are committed.
    private func established() -> Court {
        var court = Court()
        for server in 0..<3 { court.say(server, .recovered(through: .zero)) }
        court.say(0, .activated(epoch: 1))
        for server in 0..<3 { court.say(server, .serving(through: .zero, digest: 7)) }
        for counter in 1...2 {
            court.log(entry(1, UInt32(counter)), on: 0, 1)
            for server in 0..<2 { court.say(server, .applied(zxid(1, UInt32(counter)), digest: UInt64(counter))) }
        }
        #expect(court.broken == nil)
        return court
    }

    @Test("The invariant checker accepts a correct run with a change of leader")
    func right() {
        var court = established()
        court.log(entry(1, 1), on: 2)
        court.log(entry(1, 2), on: 2)
        court.say(
            2, .acknowledged(through: zxid(1, 2)), .applied(zxid(1, 1), digest: 1), .applied(zxid(1, 2), digest: 2))
        court.say(3, .answered(SessionID(rawValue: 9), cxid: 101, zxid(1, 1)))
        court.say(0, .stoppedServing)
        court.say(1, .stoppedServing, .acceptedEpoch(2), .currentEpoch(2), .activated(epoch: 2))
        court.say(1, .serving(through: zxid(1, 2), digest: 2))
        court.log(entry(2, 1), on: 1, 2)
        court.say(1, .applied(zxid(2, 1), digest: 3))
        #expect(court.broken == nil)
        #expect(court.judge.view.lastCommitted == zxid(2, 1))
        #expect(court.judge.view.committedEntries.count == 3)
        #expect(court.judge.view.leader == 1)
    }

    @Test("The invariant checker rejects two different transactions with the same zxid")
    func uniqueProposals() {
        var court = established()
        court.say(2, .logged(entry(1, 1, 2)))
        #expect(court.broken?.rule == "a zxid stands for one transaction behind one history")
    }

    @Test("The invariant checker rejects a transaction that is logged without its predecessor")
    func holes() {
        var court = established()
        court.say(2, .logged(entry(1, 2)))
        #expect(court.broken?.rule == "a zxid stands for one transaction behind one history")
    }

    @Test("The invariant checker rejects two leaders in one epoch")
    func twoLeaders() {
        var court = established()
        court.say(1, .activated(epoch: 1))
        #expect(court.broken?.rule == "one leader per epoch")
    }

    @Test("The invariant checker rejects a leader that lacks a committed transaction")
    func incompleteLeader() {
        var court = established()
        court.say(2, .activated(epoch: 2))
        #expect(court.broken?.rule == "a leader has every committed transaction")
    }

    @Test(
        "The invariant checker lets a late leader lack the commits of later epochs, but not those of earlier ones",
        arguments: [1, 2])
    func lateLeader(server: Int) {
        var court = established()
        court.say(0, .activated(epoch: 3))
        court.say(server, .stoppedServing)
        if server == 1 { for counter: UInt32 in [1, 2] { court.log(entry(1, counter), on: 2) } }
        court.log(entry(3, 1), on: 0, 3 - server)
        court.say(0, .applied(zxid(3, 1), digest: 3))
        #expect(court.broken == nil)
        court.say(server, .activated(epoch: 2))
        #expect(court.broken?.rule == (server == 1 ? nil : "a leader has every committed transaction"))
    }

    @Test("The invariant checker rejects a server that skips a committed transaction or serves an uncommitted one")
    func disagreement() {
        var court = established()
        court.say(2, .applied(zxid(1, 2), digest: nil))
        #expect(court.broken?.rule == "applied histories agree")
        court = established()
        court.say(2, .stoppedServing)
        court.log(entry(1, 1), on: 2)
        court.log(entry(1, 2), on: 2)
        court.log(entry(1, 3), on: 2)
        court.say(2, .serving(through: zxid(1, 3), digest: nil))
        #expect(court.broken?.rule == "applied histories agree")
    }

    @Test("The invariant checker rejects a server that applies a transaction that it has not logged")
    func notOwn() {
        var court = established()
        court.say(2, .applied(zxid(1, 1), digest: 1))
        #expect(court.broken?.rule == "what is applied is in the server's own history")
    }

    @Test("The invariant checker rejects a commit that is not durable on a quorum")
    func commitTooEarly() {
        var court = established()
        court.log(entry(1, 3), on: 0)
        court.say(1, .logged(entry(1, 3)))
        court.say(0, .applied(zxid(1, 3), digest: 3))
        #expect(court.broken?.rule == "a commit is durable on a quorum")
    }

    @Test("The invariant checker rejects an acknowledgement of a transaction that is not yet durable")
    func acknowledgementTooEarly() {
        var court = established()
        court.say(1, .logged(entry(1, 3)), .acknowledged(through: zxid(1, 3)))
        #expect(court.broken?.rule == "an acknowledgement is durable")
    }

    @Test("The invariant checker lets a restart lose unsynced transactions, but not durable ones")
    func forgetting() {
        var court = established()
        court.say(1, .logged(entry(1, 3)))
        court.judge.ended(server: 1)
        court.say(1, .recovered(through: zxid(1, 2)))
        #expect(court.broken == nil)
        court.judge.ended(server: 1)
        court.say(1, .recovered(through: zxid(1, 1)))
        #expect(court.broken?.rule == "durable and committed data is never lost")
    }

    @Test("The invariant checker allows the truncation of uncommitted transactions, but not of committed ones")
    func cutting() {
        var court = established()
        court.log(entry(1, 3), on: 1)
        court.say(1, .truncated(to: zxid(1, 2)))
        #expect(court.broken == nil)
        court.say(1, .truncated(to: zxid(1, 1)))
        #expect(court.broken?.rule == "durable and committed data is never lost")
    }

    @Test("The invariant checker accepts a snapshot of the leader's history, and rejects one with an unknown zxid")
    func snapshots() {
        var court = established()
        court.say(2, .stoppedServing, .installed(through: zxid(1, 2)), .durable(through: zxid(1, 2)))
        court.say(2, .serving(through: zxid(1, 2), digest: 2))
        court.log(entry(1, 3), on: 2)
        #expect(court.broken == nil)
        court.say(1, .installed(through: zxid(1, 7)))
        #expect(court.broken?.rule == "durable and committed data is never lost")
    }

    @Test("The invariant checker treats a snapshot at the start of an epoch as containing all earlier commits")
    func snapshotAtEpoch() {
        var court = established()
        court.say(1, .activated(epoch: 2))
        court.say(2, .stoppedServing, .installed(through: zxid(2, 0)), .serving(through: zxid(2, 0), digest: 2))
        #expect(court.broken == nil)
    }

    @Test("The invariant checker rejects different state digests after the same history")
    func digests() {
        var court = established()
        court.log(entry(1, 1), on: 2)
        court.say(2, .applied(zxid(1, 1), digest: 99))
        #expect(court.broken?.rule == "equal histories give equal states")
    }

    @Test("The invariant checker rejects a falling accepted epoch, and a current epoch above the accepted one")
    func epochs() {
        var court = established()
        court.say(1, .acceptedEpoch(3), .acceptedEpoch(2))
        #expect(court.broken?.rule == "epochs on disk only grow")
        court = established()
        court.say(1, .acceptedEpoch(3), .currentEpoch(4))
        #expect(court.broken?.rule == "epochs on disk only grow")
    }

    @Test("The invariant checker rejects a reply whose zxid is uncommitted or belongs to another request")
    func answers() {
        var court = established()
        court.log(entry(1, 3), on: 0)
        court.say(3, .answered(SessionID(rawValue: 9), cxid: 103, zxid(1, 3)))
        #expect(court.broken?.rule == "an answered write is committed")
        court = established()
        court.say(3, .answered(SessionID(rawValue: 9), cxid: 102, zxid(1, 1)))
        #expect(court.broken?.rule == "an answered write is committed")
    }

    @Test("The invariant checker rejects a request that is committed twice")
    func twice() {
        var court = established()
        court.log(entry(1, 3, cxid: 102), on: 0, 1)
        court.say(0, .applied(zxid(1, 3), digest: nil))
        #expect(court.broken?.rule == "a request is carried out once")
    }

    @Test("The invariant checker rejects the end of a session that its client still considers valid")
    func holds() {
        let session = SessionID(rawValue: 9)
        for (until, isBroken) in [(Int64(1_000), true), (0, false)] {
            var court = established()
            court.say(3, .held(session, until: .start), until: until)
            court.log(entry(1, 3, kind: .closeSession), on: 0, 1)
            court.say(0, .applied(zxid(1, 3), digest: nil))
            #expect((court.broken?.rule == "no session ends while its client may believe in it") == isBroken)
        }
    }

    @Test("The invariant checker rejects a client that relies on an ended session, but not one that released it first")
    func lateHolds() {
        let session = SessionID(rawValue: 9)
        var court = established()
        court.say(3, .held(session, until: .start), until: 1_000)
        court.say(3, .released(session))
        court.log(entry(1, 3, kind: .closeSession), on: 0, 1)
        court.say(0, .applied(zxid(1, 3), digest: nil))
        #expect(court.broken == nil)
        court.say(3, .held(session, until: .start), until: 1_000)
        #expect(court.broken?.rule == "no session ends while its client may believe in it")
    }
}
