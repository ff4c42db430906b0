import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// A server keeps its clients' connections through an election, unless it is in doubt.
struct KeptConnectionTests {
    private struct Client {
        let id: ConnectionID
        let session: ConnectResponse
        let server: ServerID
    }

    private var ring: ReplicaRing
    private var leader: ServerID
    private var followers: [ServerID]

    init() throws { (ring, leader, followers) = try ReplicaRing.beating() }

    /// Five servers whose clients wait two seconds for an election, which leaves time for several steps.
    private mutating func usePatientFive() throws {
        (ring, leader, followers) = try ReplicaRing.beating(5) { $0.leaderTimeoutMilliseconds = 8_000 }
    }

    private mutating func use(_ configure: (inout ServerOptions) -> Void) throws {
        ring = try ReplicaRing(apart: false, configure: configure)
        ring.advance(milliseconds: 3_000)
        leader = try #require(ring.leader)
        followers = [1, 2, 3].filter { $0 != leader }
    }

    private mutating func connect(to server: ServerID, resuming old: Client? = nil) throws -> Client {
        let (id, early) = try ring.greet(server, old.map { .again($0.session) } ?? .new())
        ring.advance(milliseconds: 10)
        let session = try early ?? ring.welcome(id)
        return Client(id: id, session: try #require(session), server: server)
    }

    private mutating func send(_ request: ClientRequest, xid: Int32 = 1, from client: Client) {
        ring.send(request, xid: xid, on: client.id, at: client.server)
    }

    /// The xids of the frames that have arrived since the last call.
    private mutating func frames(_ client: Client) throws -> [Int32] {
        var xids: [Int32] = []
        while let header = try ring.reply(client.id) { xids.append(header.xid) }
        return xids
    }

    private mutating func watch(_ path: NodePath, from client: Client) throws {
        send(.exists(path: path, watch: true), from: client)
        #expect(try frames(client) == [1])
    }

    @Test("The clients of both survivors keep their connections and watches", arguments: [false, true])
    mutating func survives(leaderHangs: Bool) throws {
        let clients = [try connect(to: followers[0]), try connect(to: followers[1])]
        for client in clients { try watch("/1", from: client) }
        if leaderHangs { ring.silence(leader) } else { ring.cut(leader) }
        ring.advance(milliseconds: 2_000)
        send(.create("/1"), xid: 2, from: clients[0])
        #expect(try frames(clients[0]) == [ReservedXid.notification, 2])
        #expect(try frames(clients[1]) == [ReservedXid.notification])
        #expect(ring.closed.isEmpty)
    }

    @Test("A ping that a hung leader has not answered is answered once the next leader has confirmed the session")
    mutating func ping() throws {
        let client = try connect(to: followers[0])
        ring.silence(leader)
        send(.ping, xid: ReservedXid.ping, from: client)
        ring.advance(milliseconds: 600)
        #expect(try frames(client).isEmpty)
        ring.advance(milliseconds: 600)
        #expect(try frames(client) == [ReservedXid.ping])
        #expect(ring.closed.isEmpty)
    }

    @Test("During the election only heartbeats are answered, and the other requests are performed afterwards")
    mutating func waits() throws {
        let client = try connect(to: followers[0])
        ring.stopDisk(followers[1])
        ring.cut(leader)
        send(.exists(path: "/1", watch: false), from: client)
        send(.ping, xid: ReservedXid.ping, from: client)
        send(PingConfirmation.question, xid: ReservedXid.heartbeat, from: client)
        send(.create("/1"), xid: 2, from: client)
        ring.advance(milliseconds: 500)
        #expect(try frames(client) == [ReservedXid.heartbeat])
        ring.resumeDisk(followers[1])
        ring.advance(milliseconds: 100)
        #expect(try frames(client).sorted() == [ReservedXid.ping, 1, 2])
    }

    @Test("A connection is closed at once if the outcome of its write is unknown")
    mutating func writeInFlight() throws {
        let client = try connect(to: followers[0])
        ring.silence(leader)
        send(.create("/1"), from: client)
        ring.cut(leader)
        #expect(ring.closed[client.id] == .notServing)
    }

    @Test("A server that is cut off lets its clients go after two heartbeats")
    mutating func isolated() throws {
        let client = try connect(to: followers[0])
        ring.cut(followers[0])
        ring.advance(milliseconds: 190)
        #expect(ring.closed.isEmpty)
        ring.advance(milliseconds: 20)
        #expect(ring.closed[client.id] == .notServing)
    }

    @Test("A server lets its clients go if the election takes longer than the leader timeout")
    mutating func slowElection() throws {
        let client = try connect(to: followers[0])
        ring.stopDisk(followers[1])
        ring.cut(leader)
        ring.advance(milliseconds: 790)
        #expect(ring.closed.isEmpty)
        ring.advance(milliseconds: 20)
        #expect(ring.closed[client.id] == .notServing)
    }

    @Test("A server closes a connection as soon as its client has reconnected elsewhere, and keeps the others")
    mutating func toldOfMove() throws {
        let (old, other) = (try connect(to: followers[0]), try connect(to: followers[0]))
        let new = try connect(to: followers[1], resuming: old)
        #expect(ring.closed[old.id] == .sessionMoved(old.session.session))
        ring.cut(leader)
        ring.advance(milliseconds: 1_000)
        #expect(ring.closed[other.id] == nil && ring.closed[new.id] == nil)
    }

    @Test(
        "A server that has missed a move performs no request of the old connection, after one election or two",
        arguments: [1, 2])
    mutating func missedMove(elections: Int) throws {
        try usePatientFive()
        let old = try connect(to: followers[0])
        ring.silence(followers[0])
        if elections == 2 {
            ring.cut(leader)
            ring.advance(milliseconds: 300)
            leader = try #require(ring.leader)
        }
        // The session moves to the leader, so that no survivor claims it.
        _ = try connect(to: leader, resuming: old)
        ring.cut(leader)
        send(.create("/1"), from: old)
        #expect(ring.closed[old.id] == nil)
        ring.endSilence()
        ring.advance(milliseconds: 1_000)
        #expect(ring.role(old.server).hasQuorum && ring.closed[old.id] == .notServing)
        #expect(!ring.shows(1, at: old.server))
    }

    @Test("A connection whose client has moved under the new leader does not take its session back")
    mutating func movedMeanwhile() throws {
        try usePatientFive()
        let (old, other) = (try connect(to: followers[0]), try connect(to: followers[0]))
        ring.silence(followers[0])
        ring.cut(leader)
        ring.advance(milliseconds: 300)
        let new = try connect(to: followers[1], resuming: old)
        send(.create("/1"), from: old)
        ring.endSilence()
        ring.advance(milliseconds: 1_000)
        send(.create("/2"), from: new)
        #expect(ring.closed[old.id] == .notServing && ring.closed[other.id] == nil)
        #expect(!ring.shows(1, at: old.server) && ring.shows(2, at: old.server))
    }

    @Test("A kept connection is closed if its server loses the next leader before that has confirmed the session")
    func unconfirmed() throws {
        var pair = LeaderAndLearner()
        let (id, _) = try pair.connect()
        let moment = pair.learner.moment
        pair.learner.machine.stopServing(at: moment, expectingLeaderWithin: 200)
        pair.learner.machine.startServing(as: .follower, leaderRevalidation: .beforeLogin, at: moment)
        pair.learner.drain()
        #expect(pair.learner.closed[id] == nil)
        pair.learner.machine.stopServing(at: moment, expectingLeaderWithin: 200)
        pair.learner.drain()
        #expect(pair.learner.closed[id] == .notServing)
    }

    @Test("A client is not told of a write that its server has logged and must then truncate")
    mutating func truncated() throws {
        try usePatientFive()
        let (watcher, writer) = (try connect(to: followers[0]), try connect(to: leader))
        try watch("/1", from: watcher)
        for other in followers.dropFirst() { ring.silence(other) }
        send(.create("/1"), from: writer)
        ring.isElectionSilent = true
        ring.cut(leader)
        ring.endSilence()
        ring.silence(watcher.server)
        ring.isElectionSilent = false
        ring.advance(milliseconds: 800)
        #expect(ring.leader != nil && ring.closed[watcher.id] == nil)
        ring.endSilence()
        ring.advance(milliseconds: 800)
        #expect(ring.role(watcher.server) == .follower && !ring.shows(1, at: watcher.server))
        #expect(ring.closed[watcher.id] == .notServing)
        #expect(try frames(watcher).isEmpty)
    }

    @Test("A client is told of a write that its server fetches from the next leader")
    mutating func caughtUp() throws {
        let (watcher, writer) = (try connect(to: followers[0]), try connect(to: leader))
        try watch("/1", from: watcher)
        ring.silence(watcher.server)
        send(.create("/1"), from: writer)
        ring.cut(leader)
        ring.endSilence()
        ring.advance(milliseconds: 500)
        #expect(try frames(watcher) == [ReservedXid.notification])
        #expect(ring.closed[watcher.id] == nil)
    }

    @Test("A server that gets a snapshot closes its connections, while the new leader keeps its own")
    mutating func snapshot() throws {
        (ring, leader, followers) = try ReplicaRing.beating { $0.forceSnapshotSync = true }
        let clients = [try connect(to: followers[0]), try connect(to: followers[1])]
        ring.cut(leader)
        ring.advance(milliseconds: 500)
        for client in clients { #expect((ring.closed[client.id] == nil) == (client.server == ring.leader)) }
    }

    @Test("No connection is kept if a voter of the new quorum has restarted, and so has forgotten the moves")
    mutating func restartedVoter() throws {
        let client = try connect(to: followers[0])
        ring.cut(followers[1])
        try ring.crash(leader)
        ring.advance(milliseconds: 150)
        #expect(ring.role(client.server).hasQuorum && ring.closed[client.id] == .notServing)
    }

    @Test("With leaderServes=no, the survivor that becomes the leader closes its connections")
    mutating func leaderDoesNotServe() throws {
        try use { $0.leaderServesClients = false }
        let clients = [try connect(to: followers[0]), try connect(to: followers[1])]
        ring.cut(leader)
        ring.advance(milliseconds: 500)
        for client in clients {
            #expect(ring.closed[client.id] == (client.server == ring.leader ? .leaderDoesNotServe : nil))
        }
    }

    @Test("The clients of an observer, and those with local sessions, keep their connections too", arguments: [0, 1])
    mutating func others(observers: Int) throws {
        if observers > 0 {
            (ring, leader, followers) = try ReplicaRing.beating(observers: 1)
        } else {
            try use { $0.localSessions = true }
        }
        let client = try connect(to: observers > 0 ? 4 : followers[0])
        ring.cut(leader)
        ring.advance(milliseconds: 2_000)
        send(.create("/1"), from: client)
        ring.advance(milliseconds: 10)
        #expect(try frames(client) == [1])
    }
}
