import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import Testing

@testable import ConclaveReplica

struct ReplicationStateTests {
    private func list(_ ids: [ServerID], version: Int64) throws -> EnsembleConfiguration {
        let members = ids.map {
            EnsembleMember(
                id: $0, addresses: [.init(host: "s\($0)", quorumPort: 1, electionPort: 2)], role: .participant)
        }
        return try EnsembleConfiguration(members: members, version: version)
    }

    @Test("The replicated log commits each transaction once, never moves back, and forgets truncated transactions")
    func log() {
        var log = ReplicatedLog(
            endingAt: Proposal(1).zxid, recent: [Proposal(1)], acceptedEpoch: 1, currentEpoch: 1,
            EnsembleOptions(myID: 1))
        var committed: [UInt32] = []
        for counter: UInt32 in 2...5 { log.append(Proposal(counter), isReplicated: true) }
        for counter: UInt32 in [3, 2] {
            log.commit(through: Proposal(counter).zxid) { committed.append($0.zxid.counter) }
        }
        #expect(committed == [2, 3] && log.committedThrough.counter == 3 && log.recent.count == 3)
        #expect(!log.isDurable(Proposal(2).zxid) && log.isDurable(Zxid(epoch: 2, counter: 0)))
        log.truncate(to: Proposal(2).zxid)
        log.commit(through: Proposal(5).zxid) { committed.append($0.zxid.counter) }
        #expect(committed == [2, 3] && log.lastLogged.counter == 2 && log.recent.count == 2)
    }

    @Test("A write that waits for the send window keeps only its own bytes, not the whole receive buffer")
    func waitingWrite() {
        let received = (0..<200).map { UInt8($0) }
        let session = SessionID(rawValue: 7)
        let calls = [0..<50, 50..<100].map { range in
            let body = SharedBytes(restOf: ByteReader(received, in: range))
            let cxid = Int32(range.upperBound)
            return LeaderCall.request(.init(session: session, cxid: cxid, operation: .setData, sharing: body), [])
        }
        var queue = ForwardQueue(window: SendWindow(leastBytes: 60))
        #expect(queue.pass(calls, now: .start) == [calls[0]])
        queue.cameBack(TransactionHeader(session: session, cxid: 50, zxid: .zero, timeMilliseconds: 0), now: .start)
        let later = queue.pass([], now: .start)
        #expect(later == [calls[1]])
        for case .request(let request, _) in later { #expect(request.body.buffer == Array(received[50..<100])) }
    }

    @Test("A server is joining until an active configuration lists it, and a pending one counts until superseded")
    func membership() throws {
        var membership = Membership(of: 3, try list([1, 2, 3], version: 0), pending: nil, standaloneEnabled: false)
        membership.expect(try list([1, 2, 3, 4], version: 7))
        membership.adopt(try list([1, 2], version: 5))
        #expect(membership.isJoining && Set(membership.otherVoters) == [1, 2, 4])
        membership.adopt(try list([1, 2, 3], version: 8))
        #expect(!membership.isJoining && membership.otherVoters == [1, 2])
    }

    @Test("A newcomer is displaced by a list that gives its id to another entry, unless it had stored that proposal")
    func displacedNewcomer() throws {
        let (old, next) = (try list([1, 2, 3], version: 5), try list([1, 2, 3, 4], version: 7))
        var newcomer = Membership(of: 4, old, pending: nil, standaloneEnabled: false)
        newcomer.ownEntry = next.member(4)?.entry
        #expect(!newcomer.isDisplaced(by: next))
        newcomer.ownEntry = PeerAddress(host: "renamed", port: 1)
        #expect(newcomer.isDisplaced(by: next) && !newcomer.isDisplaced(by: old))
        newcomer.expect(next)
        #expect(!newcomer.isDisplaced(by: next))
    }

    @Test("An election result waits until any lease has ended, including one possibly granted before a restart")
    func lease() {
        var options = EnsembleOptions(myID: 1)
        options.leaseMilliseconds = 20
        var candidacy = Candidacy(options, now: .start)
        candidacy.elected(2, .following, now: .start)
        #expect(candidacy.takeDecision(now: Instant(milliseconds: 19))?.leader == nil)
        candidacy.grantLease(now: Instant(milliseconds: 19))
        #expect(candidacy.nextDeadline(now: Instant(milliseconds: 20)) == Instant(milliseconds: 39))
        #expect(candidacy.takeDecision(now: Instant(milliseconds: 39))?.leader == 2)
        #expect(candidacy.decision?.leader == nil)
    }

    @Test("Early peer connections are limited in number and bytes, and a silent one is closed to make room")
    func earlyLinks() {
        var (links, actions) = (EarlyLinks(), [ReplicaAction]())
        let (most, one) = ([UInt8](repeating: 0, count: EarlyLinks.byteLimit), [UInt8(0)])
        for number in 0..<EarlyLinks.linkLimit { links.accept(LinkID(rawValue: UInt64(number)), &actions) }
        links.received(most.span, on: LinkID(rawValue: 0), &actions)
        #expect(actions.isEmpty)
        links.accept(LinkID(rawValue: 99), &actions)
        links.received(one.span, on: LinkID(rawValue: 0), &actions)
        var closed: [UInt64] = []
        for case .link(.close(let link, _)) in actions { closed.append(link.rawValue) }
        #expect(closed == [1, 0])
    }

    @Test("Closing the learner links of a copied leader state machine leaves the original unchanged")
    func rolesAreValues() throws {
        let (ring, leader, _) = try ReplicaRing.beating()
        let original = ring.nodes[Int(leader.rawValue) - 1]
        var copy = original
        for number: UInt64 in 1...50 { copy.handle(.closed(LinkID(rawValue: number), .quorum), at: ring.moment) }
        #expect(copy.inspector.learners.isEmpty && original.inspector.learners.count == 2)
    }
}
