import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveWire
import Testing

@testable import ConclaveReplica

struct SessionResumeOrderTests {
    @Test(
        "A client that reuses an xid on another learner does not get the result of its earlier write",
        arguments: [ServingRole.follower, .observer])
    func sameXid(role: ServingRole) throws {
        var ring = try ReplicaRing(4, apart: false, observers: 1)
        ring.advance(milliseconds: 3_000)
        let servers: [ServerID] = [1, 2, 3, 4]
        let target = try #require(servers.last { ring.role($0) == role })
        let origin = try #require(servers.first { ring.role($0) == .follower && $0 != target })
        let (first, created) = try ring.greet(origin, .new())
        let session = try #require(created)
        ring.send(.create("/lock", []), xid: 1, on: first, at: origin)
        #expect(try ring.reply(first)?.error == .ok)

        for id in servers { ring.stopDisk(id) }
        ring.send(.create("/1", []), xid: 2, on: first, at: origin)
        let request = ConnectRequest(
            lastZxidSeen: .zero, timeoutMilliseconds: session.timeoutMilliseconds, session: session.session,
            password: session.password, readOnly: false)
        let (second, early) = try ring.greet(target, request)
        #expect(early == nil)
        ring.send(.create("/lock", []), xid: 2, on: second, at: target)
        for id in servers { ring.resumeDisk(id) }
        ring.advance(milliseconds: 100)

        #expect(try (early ?? ring.welcome(second))?.session == session.session)
        #expect(try ring.reply(second)?.error == .nodeExists)
        #expect(ring.shows(1, at: target))
    }

    @Test("A local session that moves during its upgrade resumes once the upgrade and its write are committed")
    func upgrade() throws {
        var ring = try ReplicaRing(
            apart: false, configure: { ($0.localSessions, $0.upgradesLocalSessions) = (true, true) })
        ring.advance(milliseconds: 3_000)
        let servers: [ServerID] = [1, 2, 3]
        let followers = servers.filter { ring.role($0) == .follower }
        let (first, created) = try ring.greet(followers[0], .new())
        let session = try #require(created)

        for id in servers { ring.stopDisk(id) }
        ring.send(.create("/1", flags: 1), xid: 1, on: first, at: followers[0])
        let request = ConnectRequest(
            lastZxidSeen: .zero, timeoutMilliseconds: session.timeoutMilliseconds, session: session.session,
            password: session.password, readOnly: false)
        let (second, early) = try ring.greet(followers[1], request)
        #expect(early == nil)
        ring.send(.create("/1", flags: 1), xid: 1, on: second, at: followers[1])
        for id in servers { ring.resumeDisk(id) }
        ring.advance(milliseconds: 100)

        #expect(try ring.welcome(second)?.session == session.session)
        #expect(try ring.reply(second)?.error == .nodeExists)
    }

    @Test("A delayed revalidation reply holds back later replies for its session, but not those for other sessions")
    func order() {
        var answers = RevalidationReplies()
        let write = Zxid(epoch: 1, counter: 5)
        for (session, zxid): (Int64, Zxid?) in [(1, write), (1, nil), (2, nil), (3, write)] {
            let answer = RevalidationAnswer(session: SessionID(rawValue: session), isValid: true)
            answers.append(.init(asked: .start, link: nil, purpose: .reconnect, answer: answer), behind: zxid)
        }
        func given(at counter: UInt32) -> [String] {
            answers.committed(through: Zxid(epoch: 1, counter: counter))
            return AnyIterator { answers.next(followedAt: .start)?.answer }.map {
                "\($0.session.rawValue) \($0.isValid)"
            }
        }
        #expect(given(at: 4) == ["2 true"])
        #expect(given(at: 5) == ["1 true", "1 true", "3 true"])
        #expect(answers.isEmpty)
    }
}
