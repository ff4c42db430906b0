import ConclaveConsensus
import ConclaveCore
import ConclaveSimulator
import ConclaveStorage
import ConclaveWire
import TestLanes
import Testing

@testable import ConclaveReplica

@Suite("Resuming a session in an ensemble that enforces authentication")
struct EnsembleLoginTests {
    private struct Client {
        let id: ConnectionID
        let server: ServerID
    }

    /// Three voters and an observer, with a tick of 500 ms.
    private struct Scene {
        static let servers: [ServerID] = [1, 2, 3, 4]
        var ring: ReplicaRing
        private var xid: Int32 = 10

        /// - Parameter isRelayed: whether the observer learns from a follower.
        init(isRelayed: Bool = false, hasLocalSessions: Bool = false) throws {
            ring = try ReplicaRing(
                4, apart: false, tick: 500, observers: 1,
                configure: {
                    $0.enforce()
                    ($0.localSessions, $0.upgradesLocalSessions) = (hasLocalSessions, hasLocalSessions)
                }, ensemble: { if isRelayed { $0.observerPort = ReplicaRing.observerPort } })
            ring.advance(milliseconds: 3_000)
        }

        func server(_ role: ServingRole) throws -> ServerID {
            try #require(Self.servers.first { ring.role($0) == role })
        }

        mutating func connect(to server: ServerID, _ request: ConnectRequest) throws -> (Client, ConnectResponse?) {
            let (id, early) = try ring.greet(server, request)
            ring.advance(milliseconds: 20)
            return (Client(id: id, server: server), try early ?? ring.welcome(id))
        }

        mutating func logIn(at server: ServerID, _ request: ConnectRequest = .new(timeout: 4_000)) throws -> (
            Client, ConnectResponse
        ) {
            let (client, response) = try connect(to: server, request)
            #expect(try perform(ClientRequest.login(on: client.id), client) == [.ok, .ok])
            return (client, try #require(response))
        }

        /// Sends requests, and returns the codes of the replies and watch events that have arrived after 20 ms.
        mutating func perform(_ requests: [ClientRequest], _ client: Client) throws -> [ZooKeeperError.Code] {
            xid += 10
            ring.send(requests, from: xid, on: client.id, at: client.server)
            ring.advance(milliseconds: 20)
            var codes: [ZooKeeperError.Code] = []
            while let reply = try ring.reply(client.id) { codes.append(reply.error) }
            return codes
        }

        /// Asks a random server for the session, and makes a random attempt to use it without a login.
        mutating func intrude(on session: ConnectResponse, using random: inout SeededRandom) throws {
            let client = try connect(to: Self.servers[random.index(below: 4)], .again(session)).0
            let attempts = UnauthenticatedAttempt.allCases
            _ = try perform(attempts[random.index(below: attempts.count)].requests(on: client.id), client)
        }
    }

    @Test(
        "Resume attempts without a login neither disturb a session's owner nor keep the session alive for ever",
        .aside, arguments: effort([UInt64(3)], full: Array(0..<16)))
    func seeded(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var scene = try Scene(isRelayed: seed & 1 == 1, hasLocalSessions: seed & 2 == 2)
        var (owner, session) = try scene.logIn(at: Scene.servers[random.index(below: 4)])
        #expect(try scene.perform([.create("/1", flags: 1)], owner) == [.ok])
        for _ in 0..<10 {
            #expect(try scene.perform([.getData(path: "/1", watch: true)], owner) == [.ok])
            for _ in 0...random.index(below: 3) { try scene.intrude(on: session, using: &random) }
            // The write yields a watch event and a reply.
            #expect(try scene.perform([.setData(path: "/1", data: [], version: -1), .ping], owner) == [.ok, .ok, .ok])
            scene.ring.advance(milliseconds: Int64(random.index(below: 500)))
            if random.index(below: 8) == 0 {
                scene.ring.cut(try scene.server(.leader))
                scene.ring.advance(milliseconds: 1_000)
                scene.ring.heal()
                for _ in 0..<100 where Scene.servers.contains(where: { !scene.ring.role($0).hasQuorum }) {
                    scene.ring.advance(milliseconds: 100)
                }
            }
            (owner, session) = try scene.logIn(at: Scene.servers[random.index(below: 4)], .again(session))
        }

        // The owner's last sign of life is a login, from which its client counts a full timeout.
        scene.ring.advance(milliseconds: 2_000)
        let lastLogin = scene.ring.now
        _ = try scene.logIn(at: Scene.servers[random.index(below: 4)], .again(session))
        for _ in 0..<150 where scene.ring.shows(1, at: 1) {
            try scene.intrude(on: session, using: &random)
            scene.ring.advance(milliseconds: 100)
        }
        #expect((11_800...13_200).contains(scene.ring.now.milliseconds(since: lastLogin)))
        for server in Scene.servers {
            #expect(try scene.connect(to: server, .again(session)).1?.timeoutMilliseconds == 0)
        }
    }

    @Test(
        "A lagging server catches up before it says whether a session exists",
        arguments: [ServingRole.follower, .observer], [false, true])
    func lagging(role: ServingRole, hasEnded: Bool) throws {
        var scene = try Scene()
        let server = try scene.server(role)
        if !hasEnded { scene.ring.silence(server, isHeard: true) }
        let (owner, session) = try scene.logIn(at: scene.server(.leader))
        if hasEnded {
            scene.ring.silence(server, isHeard: true)
            #expect(try scene.perform([.closeSession], owner) == [.ok])
        }
        let (client, early) = try scene.connect(to: server, .again(session))
        #expect(early == nil)
        scene.ring.endSilence()
        scene.ring.advance(milliseconds: 20)
        #expect(try scene.ring.welcome(client.id)?.timeoutMilliseconds == (hasEnded ? 0 : 4_000))
        guard !hasEnded else { return }
        #expect(scene.ring.closed[owner.id] == nil)
        #expect(try scene.perform(ClientRequest.login(on: client.id) + [.create("/1")], client) == [.ok, .ok, .ok])
        #expect(scene.ring.closed[owner.id] == .sessionMoved(session.session))
    }

    @Test(
        "A resuming client gets its login reply at once, but later requests wait until the leader moves the session",
        arguments: [ServingRole.leader, .follower, .observer])
    func heldReply(role: ServingRole) throws {
        var scene = try Scene()
        let session = try scene.logIn(at: 1).1
        let client = try scene.connect(to: scene.server(role), .again(session)).0
        scene.ring.silence(try scene.server(.leader))
        // The network takes no time, so a quorum may have confirmed the leader at this very instant.
        scene.ring.advance(milliseconds: 1)
        #expect(try scene.perform(ClientRequest.login(on: client.id) + [.whoAmI], client) == [.ok, .ok])
        scene.ring.endSilence()
        #expect(try scene.perform([], client) == [.ok])
    }

    @Test(
        "A connect response before the login waits until a leader with a quorum has restarted the timeout",
        arguments: [ServingRole.leader, .follower, .observer], [false, true])
    func restartsTimeout(role: ServingRole, isRelayed: Bool) throws {
        var scene = try Scene(isRelayed: isRelayed)
        let (owner, session) = try scene.logIn(at: 1)
        #expect(try scene.perform([.create("/1", flags: 1)], owner) == [.ok])
        scene.ring.advance(milliseconds: 3_500)
        scene.ring.silence(try scene.server(.leader))
        scene.ring.advance(milliseconds: 1)
        let (client, early) = try scene.connect(to: scene.server(role), .again(session))
        #expect(early == nil)
        scene.ring.endSilence()
        scene.ring.advance(milliseconds: 20)
        #expect(try scene.ring.welcome(client.id) == session && scene.ring.closed[owner.id] == nil)
        scene.ring.advance(milliseconds: 3_900)
        #expect(scene.ring.shows(1, at: 1))
    }

    @Test(
        "A connection that is logging in is closed when its session ends on another server",
        arguments: [ServingRole.leader, .follower, .observer])
    func endedDuringLogin(role: ServingRole) throws {
        var scene = try Scene()
        let (owner, session) = try scene.logIn(at: 1)
        let client = try scene.connect(to: scene.server(role), .again(session)).0
        #expect(try scene.perform([.closeSession], owner) == [.ok])
        #expect(scene.ring.closed[client.id] == .sessionEnded(session.session))
    }

    @Test("A local session that is being upgraded moves only after a login", arguments: [false, true])
    func upgrade(logsIn: Bool) throws {
        var scene = try Scene(hasLocalSessions: true)
        let (owner, session) = try scene.logIn(at: scene.server(.follower))
        let before = try scene.connect(to: owner.server, .again(session)).0
        for server in Scene.servers { scene.ring.stopDisk(server) }
        #expect(try scene.perform([.create("/1", flags: 1)], owner) == [])
        #expect(try scene.connect(to: owner.server, .again(session)).1 == session)
        if logsIn { #expect(try scene.perform(ClientRequest.login(on: before.id) + [.whoAmI], before) == [.ok, .ok]) }
        for server in Scene.servers { scene.ring.resumeDisk(server) }
        #expect(try scene.perform([], logsIn ? before : owner) == [.ok])
        #expect((scene.ring.closed[owner.id] != nil) == logsIn)
    }
}
