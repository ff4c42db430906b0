import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveWire
import Testing

/// Observers that learn from a follower (`observerMasterPort`).
struct ObserverMasterTests {
    private static func ring(_ count: Int, observers: Int) throws -> (ring: ReplicaRing, leader: ServerID) {
        var ring = try ReplicaRing(
            count, apart: false, observers: observers, ensemble: { $0.observerPort = ReplicaRing.observerPort })
        ring.advance(milliseconds: 3_000)
        let leader = ServerID(rawValue: Int64(try #require(ring.nodes.firstIndex { $0.servingRole == .leader })) + 1)
        return (ring, leader)
    }

    private static func node(_ name: String) -> ClientRequest {
        .create(CreateRequest(path: NodePath(name), data: [], acl: .open, mode: .persistent, wantsStat: true))
    }

    @Test("An observer that replicates from a follower serves its clients' writes, syncs and pings")
    func follows() throws {
        var (ring, leader) = try Self.ring(4, observers: 1)
        #expect(ring.role(4) == .observer)
        let master = try #require(ring.master(of: 4))
        #expect(master != leader && ring.role(master) == .follower)
        let (client, answer) = try ring.greet(4, .new(timeout: 40_000))
        #expect(answer != nil)
        ring.create(1...3, on: client, at: 4)
        for _ in 1...3 { #expect(try ring.reply(client)?.error == .ok) }
        for server in 1...4 { #expect(ring.shows(3, at: ServerID(rawValue: Int64(server)))) }
        ring.send(.sync(path: "/"), xid: 4, on: client, at: 4)
        #expect(try ring.reply(client)?.xid == 4)
        ring.send(.ping, xid: ReservedXid.ping, on: client, at: 4)
        ring.advance(milliseconds: 100)
        #expect(try ring.reply(client)?.xid == ReservedXid.ping)
        // What others write comes too.
        let (other, _) = try ring.greet(leader, .new(timeout: 40_000))
        ring.create(5...5, on: other, at: leader)
        #expect(ring.shows(5, at: 4))
    }

    @Test("An observer that loses its follower switches to another, and uses the leader if there is no follower")
    func changes() throws {
        var (ring, _) = try Self.ring(4, observers: 1)
        let first = try #require(ring.master(of: 4))
        ring.cut(first)
        ring.advance(milliseconds: 10_000)
        #expect(ring.role(4) == .observer)
        let leader = try #require([1, 2, 3].first { ring.role($0) == .leader })
        // Two voters are left: one leads, and the other serves the observer.
        #expect(ring.master(of: 4) != leader && ring.master(of: 4) != first)
        var (alone, _) = try Self.ring(2, observers: 1)
        alone.advance(milliseconds: 10_000)
        #expect(alone.role(2) == .observer && alone.master(of: 2) == 1)
    }

    @Test("An observer whose follower hangs serves again within a second", arguments: [3, 5])
    func hungFollower(voters: Int) throws {
        var (ring, _) = try Self.ring(voters + 1, observers: 1)
        let observer = ServerID(rawValue: Int64(voters + 1))
        let hung = try #require(ring.master(of: observer))
        ring.silence(hung)
        ring.advance(milliseconds: 1_000)
        #expect(ring.roles[voters].suffix(2) == [.none, .observer])
        #expect(ring.hasSaid(observer, "nothing was heard from server \(hung)"))
    }

    @Test("The leader's pulses do not keep an observer waiting for a follower that hangs before it has answered")
    func hungBeforeJoining() throws {
        var (ring, _) = try Self.ring(4, observers: 1)
        let hung = try #require(ring.master(of: 4))
        ring.cut(4)
        ring.silence(hung)
        ring.heal()
        ring.advance(milliseconds: 3_000)
        #expect(ring.role(4) == .observer)
    }

    @Test(
        "A follower rejects a write on a session's old connection after the session moved to its observer",
        arguments: [false, true])
    func movedToObserver(whileJoining: Bool) throws {
        var (ring, leader) = try Self.ring(4, observers: 1)
        let follower = try #require(ring.master(of: 4))
        var (old, session) = try ring.greet(follower, .new(timeout: 40_000))
        let known = try #require(session)
        if whileJoining {
            ring.silence(leader)
            (old, session) = try ring.greet(follower, .again(known))
            #expect(session == nil)
        }
        let (new, _) = try ring.greet(4, .again(known))
        ring.endSilence()
        ring.advance(milliseconds: 100)
        ring.create(1...1, on: new, at: 4)
        ring.create(2...2, on: old, at: follower)
        #expect(ring.shows(1, at: leader) && !ring.shows(2, at: leader))
        #expect(ring.closed[old] == .sessionMoved(known.session))
    }

    @Test("A session that moves between two observers of one follower cannot write or ping on its old connection")
    func moved() throws {
        var (ring, leader) = try Self.ring(4, observers: 2)
        let follower: ServerID = leader == 1 ? 2 : 1
        #expect(ring.master(of: 3) == follower && ring.master(of: 4) == follower)
        let (old, session) = try ring.greet(3, .new(timeout: 40_000))
        let known = try #require(session)
        ring.create(1...1, on: old, at: 3)
        #expect(try ring.reply(old)?.error == .ok)
        let (new, again) = try ring.greet(4, .again(known))
        #expect(again?.session == known.session)
        ring.create(2...2, on: old, at: 3)
        #expect(!ring.shows(2, at: leader) && !ring.shows(2, at: 3))
        #expect(ring.closed[old] == .sessionMoved(known.session))
        ring.create(3...3, on: new, at: 4)
        #expect(try ring.reply(new)?.error == .ok && ring.shows(3, at: 3))
        // Nor does a ping of an old connection stand for the session.
        let (back, _) = try ring.greet(3, .again(known))
        ring.send(.ping, xid: ReservedXid.ping, on: new, at: 4)
        ring.advance(milliseconds: 100)
        #expect(ring.closed[new] != nil && ring.closed[back] == nil)
        // To the follower itself it goes as well.
        let (home, here) = try ring.greet(follower, .again(known))
        #expect(here?.session == known.session)
        ring.create(4...4, on: back, at: 3)
        #expect(!ring.shows(4, at: leader))
        ring.create(5...5, on: home, at: follower)
        #expect(ring.shows(5, at: 4))
    }
}
