import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// No value of `conclave.leaderTimeout` lets a client stay connected until its session can expire.
@Suite struct LeaderContactTests {
    private static let leaderTimeouts: [Int64] = [0, 3_000, 8_000, 60_000]
    private static let (shortTimeout, longTimeout): (Int32, Int32) = (4_000, 40_000)
    private static let twoThirds = Int64(shortTimeout) * 2 / 3

    private func connect(_ ring: inout ReplicaRing, to server: ServerID, timeout: Int32 = shortTimeout) throws
        -> ConnectionID
    {
        let (id, _) = try ring.greet(server, .new(timeout: timeout))
        ring.advance(milliseconds: 10)
        return id
    }

    @Test(
        "A follower that does not hear its leader closes a connection within two thirds of its session timeout",
        arguments: leaderTimeouts)
    func follower(leaderTimeout: Int64) throws {
        var (ring, leader, followers) = try ReplicaRing.beating(5) { $0.leaderTimeoutMilliseconds = leaderTimeout }
        let short = try connect(&ring, to: followers[0])
        let long = try connect(&ring, to: followers[0], timeout: Self.longTimeout)
        for server in [leader, followers[2], followers[3]] { ring.silence(server) }
        ring.advance(milliseconds: Self.twoThirds)
        #expect(ring.closed[short] == .notServing && ring.closed[long] == nil)
    }

    @Test("The bound allows for one PING that arrives after the leader has stopped hearing the follower")
    func deafLeader() {
        var contact = LeaderContact()
        contact.begin(pingMilliseconds: 1_000, expiresExactly: true, now: Instant(milliseconds: 1_000))
        contact.add(timeoutMilliseconds: Self.shortTimeout)
        #expect(contact.deadline < Instant(milliseconds: Self.twoThirds))
    }

    @Test("A connection that is kept through an election has the same bound")
    func kept() throws {
        var (ring, leader, followers) = try ReplicaRing.beating(5) { $0.leaderTimeoutMilliseconds = 1_600 }
        let short = try connect(&ring, to: followers[0])
        let long = try connect(&ring, to: followers[0], timeout: Self.longTimeout)
        for server in [leader, followers[2], followers[3]] { ring.silence(server) }
        ring.advance(milliseconds: 1_700)
        #expect(ring.role(followers[0]) == .none && ring.closed.isEmpty)
        ring.advance(milliseconds: Self.twoThirds - 1_700)
        #expect(ring.closed[short] == .notServing && ring.closed[long] == nil)
    }

    @Test(
        "A leader in the minority closes its connections in time, and so does the follower that still hears it",
        arguments: leaderTimeouts)
    func minority(leaderTimeout: Int64) throws {
        var (ring, leader, followers) = try ReplicaRing.beating(5) { $0.leaderTimeoutMilliseconds = leaderTimeout }
        let (here, there) = (try connect(&ring, to: leader), try connect(&ring, to: followers[0]))
        for server in followers.dropFirst() { ring.silence(server) }
        ring.advance(milliseconds: Self.twoThirds)
        #expect(ring.closed[here] == .notServing)
        // Another leader would give the session its whole timeout.
        ring.advance(milliseconds: Int64(Self.shortTimeout) - Self.twoThirds - 100)
        #expect(ring.closed[there] == .notServing)
    }

    @Test("An observer closes its connections in time if its follower does not hear the leader")
    func relayed() throws {
        var (ring, leader, _) = try ReplicaRing.beating(observers: 1) {
            ($0.leaderTimeoutMilliseconds, $0.observerPort) = (8_000, ReplicaRing.observerPort)
        }
        let client = try connect(&ring, to: 4)
        try #require(ring.master(of: 4) != leader)
        ring.silence(leader)
        ring.advance(milliseconds: Self.twoThirds)
        #expect(ring.role(4) == .observer && ring.closed[client] == .notServing)
    }

    @Test("A healthy ensemble closes no connection of a client that only reads", arguments: leaderTimeouts, [1, 3])
    func healthy(leaderTimeout: Int64, voters: Int) throws {
        var (ring, _, _) = try ReplicaRing.beating(voters, observers: 1) {
            ($0.leaderTimeoutMilliseconds, $0.observerPort) = (leaderTimeout, ReplicaRing.observerPort)
        }
        let clients = try ring.ids.map { (server: $0, id: try connect(&ring, to: $0)) }
        for xid in Int32(1)...12 {
            for client in clients {
                ring.send(.exists(path: "/", watch: false), xid: xid, on: client.id, at: client.server)
            }
            ring.advance(milliseconds: 1_000)
        }
        #expect(ring.closed.isEmpty)
    }

    @Test("A session that is shorter than the time between the leader's PINGs keeps its connection until one is missed")
    func rarePings() {
        var contact = LeaderContact()
        contact.begin(pingMilliseconds: 1_500, now: Instant(milliseconds: 0))
        contact.add(timeoutMilliseconds: 1_000)
        #expect(contact.deadline == Instant(milliseconds: 1_875))
    }
}
