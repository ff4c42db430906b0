import ConclaveConsensus
import ConclaveCore
import Testing

/// What learners ask of an active leader, and what they must not ask: QuorumProtocol.md, section 7.4.
struct LeaderRequestTests {
    // MARK: Syncs

    @Test("A leader answers a sync request at once if no proposal is outstanding")
    func syncAtOnce() throws {
        var leader = try LeaderHarness()
        let links = leader.lead(with: [2, 3])
        leader.sync(links[0])
        #expect(leader.packets(links[0]) == [QuorumPacket(.sync, zxid: .zero)])
        #expect(leader.packets(links[1]) == [])
        #expect(leader.actions() == [])
    }

    @Test("A leader answers a sync request right after committing the proposals that were outstanding at its arrival")
    func syncWaits() throws {
        var leader = try LeaderHarness()
        let links = leader.lead(with: [2, 3])
        leader.propose(count: 2)
        leader.sync(links[0])
        leader.sync(links[0])
        leader.propose()
        leader.sync(links[0])
        _ = leader.packets(links[0])
        leader.synced(zxid(1, 3))
        leader.ack(links[1], zxid(1, 1))
        #expect(leader.sent(links[0]) == [Sent(.commit, zxid(1, 1))])
        leader.ack(links[1], zxid(1, 2))
        #expect(
            leader.sent(links[0]) == [Sent(.commit, zxid(1, 2)), Sent(.sync, .zero), Sent(.sync, .zero)])
        leader.ack(links[1], zxid(1, 3))
        #expect(leader.sent(links[0]) == [Sent(.commit, zxid(1, 3)), Sent(.sync, .zero)])
    }

    @Test("A leader sends a SYNC reply before the commit of a later proposal, even within one batch of commits")
    func syncBetweenCommits() throws {
        var leader = try LeaderHarness()
        let links = leader.lead(with: [2, 3])
        leader.propose()
        leader.sync(links[0])
        leader.propose()
        _ = leader.packets(links[0])
        leader.synced(zxid(1, 2))
        leader.ack(links[1], zxid(1, 2))
        #expect(
            leader.sent(links[0]) == [Sent(.commit, zxid(1, 1)), Sent(.sync, .zero), Sent(.commit, zxid(1, 2))])
    }

    // MARK: Requests

    @Test("A leader passes a forwarded request on for processing with the client's identities")
    func requests() throws {
        var leader = try LeaderHarness()
        let links = leader.lead(with: [2])
        let request = ForwardedRequest(
            session: SessionID(rawValue: 5), cxid: 7, operation: .create, body: [1, 2, 3])
        let identities = [Identity(scheme: "ip", id: "127.0.0.1")]
        leader.deliver(QuorumPacket(.request, data: request.data, identities: identities), on: links[0])
        leader.deliver(QuorumPacket(.request, data: request.data), on: links[0])
        #expect(
            leader.actions() == [.forwarded(links[0], request, identities), .forwarded(links[0], request, [])])
    }

    @Test("A leader sends COMMIT last to the follower that forwarded the write")
    func answeringLast() throws {
        var leader = try LeaderHarness(voters: [1, 2, 3, 4, 5])
        let links = leader.lead(with: [2, 3, 4, 5])
        let request = ForwardedRequest(session: SessionID(rawValue: 5), cxid: 7, operation: .create, body: [])
        for link in links + [links[1]] {
            leader.deliver(QuorumPacket(.request, data: request.data), on: link)
            let zxid = try #require(leader.machine.nextZxid)
            leader.propose()
            leader.ack(links[0], zxid)
            leader.ack(links[1], zxid)
            leader.machine.synced(through: zxid, now: leader.now)
            let told = leader.machine.takeActions().compactMap { action -> LinkID? in
                if case .send(let link, _) = action { link } else { nil }
            }
            #expect(Set(told) == Set(links) && told.last == link)
        }
    }

    @Test("A leader disconnects a learner that sends a request before UPTODATE or a packet of an unexpected type")
    func unexpected() throws {
        var leader = try LeaderHarness()
        _ = leader.lead(with: [2])
        let request = ForwardedRequest(session: .none, cxid: 0, operation: .create, body: [])
        let three = leader.join(3)
        leader.deliver(QuorumPacket(.request, data: request.data), on: three)
        #expect(leader.actions() == [.close(three, .unexpected(.request))])
        for kind in QuorumPacket.Kind.allCases {
            guard ![.request, .ack, .ping, .revalidate].contains(kind) else { continue }
            let link = leader.join(3)
            leader.ack(link, zxid(1, 0))
            _ = leader.actions()
            leader.deliver(QuorumPacket(kind, data: request.data), on: link)
            #expect(leader.actions() == [.close(link, .unexpected(kind))])
        }
    }

    @Test("A leader sends a revalidation answer after the earlier commits, to followers and to observers")
    func confirmedSession() throws {
        var leader = try LeaderHarness(observers: [4])
        let links = leader.lead(with: [2])
        let observer = leader.join(4, observer: true)
        leader.ack(observer, zxid(1, 0))
        _ = leader.sent(links[0])
        _ = leader.sent(observer)
        leader.propose()
        leader.synced(zxid(1, 1))
        leader.ack(links[0], zxid(1, 1))
        let answer = RevalidationAnswer(session: SessionID(rawValue: 77), isValid: true)
        for link in [links[0], observer] { leader.perform { $0.answer(answer, on: link, now: $1) } }
        #expect(leader.packets(links[0]).map(\.kind) == [.proposal, .commit, .revalidate])
        #expect(leader.packets(observer).map(\.kind) == [.inform, .revalidate])
    }

    @Test("A leader passes on a session revalidation and sends the answer only while the learner is connected")
    func revalidation() throws {
        var leader = try LeaderHarness()
        let links = leader.lead(with: [2])
        let session = SessionID(rawValue: 77)
        let request = RevalidationRequest(session: session, timeoutMilliseconds: 4000)
        leader.deliver(QuorumPacket(.revalidate, data: request.data), on: links[0])
        #expect(leader.actions() == [.revalidate(links[0], session, timeoutMilliseconds: 4000)])
        let answer = RevalidationAnswer(session: session, isValid: true)
        leader.perform { $0.answer(answer, on: links[0], now: $1) }
        #expect(leader.packets(links[0]) == [QuorumPacket(.revalidate, data: answer.data)])
        leader.close(links[0])
        leader.perform { $0.answer(answer, on: links[0], now: $1) }
        #expect(leader.packets(links[0]) == [])
    }

    @Test("Random bytes on other connections do not stop a leader from committing with its followers")
    func hostileBytes() throws {
        var leader = try LeaderHarness()
        let links = leader.lead(with: [2, 3])
        var random = SeededRandom(seed: 4)
        for _ in 0..<300 {
            let link = leader.connect()
            let count = Int(random.next() % 200)
            var bytes = (0..<count).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            // Half of them begin like packets that exist.
            if random.next() & 1 == 0, count > 4 {
                bytes.replaceSubrange(0..<4, with: [0, 0, 0, UInt8(random.next() % 24)])
            }
            leader.deliver(bytes, on: link)
            leader.close(link)
        }
        #expect(!leader.actions().contains { if case .stepDown = $0 { true } else { false } })
        leader.propose()
        leader.synced(zxid(1, 1))
        leader.ack(links[0], zxid(1, 1))
        #expect(leader.actions() == [.commit(through: zxid(1, 1))])
    }

    @Test("A leader disconnects a learner that sends a truncated REQUEST, REVALIDATE or PING")
    func cutPayloads() throws {
        var leader = try LeaderHarness()
        _ = leader.lead(with: [2])
        for kind: QuorumPacket.Kind in [.request, .revalidate, .ping] {
            let three = leader.join(3)
            leader.ack(three, zxid(1, 0))
            _ = leader.actions()
            leader.deliver(QuorumPacket(kind, data: [1, 2, 3]), on: three)
            guard case .close(three, .badPacket)? = leader.actions().first else {
                Issue.record("\(kind) with three bytes was understood")
                continue
            }
        }
    }

    @Test("At its connection limit a leader closes an unidentified connection, or else the new one")
    func linkLimit() throws {
        var leader = try LeaderHarness { $0.learnerLinkLimit = 2 }
        let first = leader.connect()
        let second = leader.introduce(8)
        #expect(leader.actions() == [])
        let third = leader.connect()
        #expect(leader.actions() == [.close(first, .tooManyLinks(2))])
        let fourth = leader.introduce(9)
        #expect(leader.actions() == [.close(third, .tooManyLinks(2))])
        let fifth = leader.connect()
        #expect(leader.actions() == [.close(fifth, .tooManyLinks(2))])
        leader.close(second)
        _ = leader.connect()
        #expect(leader.actions() == [])
        leader.close(fourth)
    }
}
