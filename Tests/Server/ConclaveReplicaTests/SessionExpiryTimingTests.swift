import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// A silent session ends after its timeout, and at most 100 ms later.
struct SessionExpiryTimingTests {
    private static let read = ClientRequest.exists(path: "/", watch: false)

    @Test(
        "A standalone server expires a silent session at most 100 ms after its timeout, whatever the tick",
        arguments: [7, 500, 3_000] as [Int64], [false, true])
    func standalone(tick: Int64, isLocal: Bool) throws {
        var options = ServerOptions()
        (options.tickMilliseconds, options.maximumSessionTimeoutMilliseconds) = (tick, 10_000)
        options.localSessions = isLocal
        // The short gaps make the server skip the touch of the last request, and the long ones sample the tick.
        for gap in Array(0...21) + [150, 999, 2_001, 2_999] as [Int64] {
            var server = MachineHarness(options)
            let id = try server.connect(timeout: 10_000).id
            _ = try server.perform(.ping, on: id)
            server.advance(milliseconds: gap)
            _ = try server.perform(.ping, on: id)
            server.advance(milliseconds: 10_000)
            server.sync()
            #expect(server.closed[id] == nil, "after a gap of \(gap) ms")
            server.advance(milliseconds: 100)
            server.sync()
            #expect(server.closed[id] != nil, "after a gap of \(gap) ms")
        }
    }

    @Test(
        "A session on any member of an ensemble ends within 100 ms after its timeout, with or without heartbeats",
        arguments: [0, 800] as [Int64])
    func ensemble(leaderTimeout: Int64) throws {
        var ring = try ReplicaRing(
            4, apart: false, tick: 1_000, observers: 1,
            ensemble: { ($0.leaderTimeoutMilliseconds, $0.observerPort) = (leaderTimeout, ReplicaRing.observerPort) })
        ring.advance(milliseconds: 3_000)
        let leader = Int(try #require(ring.leader).rawValue) - 1
        // Twelve clients read for the last time at different phases of the heartbeats and of the tick.
        var silent: [(session: SessionID, since: Instant)] = []
        for number in 0..<12 as Range<Int64> {
            let server = ServerID(rawValue: number % 4 + 1)
            let (id, response) = try ring.greet(server, .new(timeout: 2_000))
            ring.advance(milliseconds: 117)
            ring.send(Self.read, xid: 1, on: id, at: server)
            silent.append((try #require(response).session, ring.now))
        }
        for (session, since) in silent {
            ring.advance(milliseconds: 2_000 - ring.now.milliseconds(since: since))
            #expect(ring.nodes[leader].tree.sessions[session] != nil)
            ring.advance(milliseconds: 100)
            #expect(ring.nodes[leader].tree.sessions[session] == nil)
        }
    }

    @Test(
        "A leader restarts a session's timeout on a forwarded ping or write, even if the follower reports no touch",
        arguments: [ClientRequest.ping, .create("/node")])
    func followerSkipsTouches(proof: ClientRequest) throws {
        var pair = LeaderAndLearner()
        let (id, response) = try pair.connect(timeout: 10_000)
        pair.advance(milliseconds: 2_999)
        #expect(try pair.perform(proof, on: id).header.error == .ok)
        // Only the leader's time passes, so the follower never reports the session as active.
        pair.leader.advance(milliseconds: 10_000)
        pair.leader.sync()
        #expect(pair.leader.machine.tree.sessions[response.session] != nil)
    }

    @Test("A follower reports a session's activity for every millisecond in which the session sends a read")
    func followerSkipsNothing() throws {
        var pair = LeaderAndLearner()
        let (id, response) = try pair.connect()
        for _ in 0..<50 {
            pair.learner.advance(milliseconds: 1)
            _ = try pair.perform(Self.read, on: id)
            #expect(pair.learner.machine.takeTouches().map(\.session) == [response.session])
        }
    }

    @Test("A standalone server with one silent session sleeps until that session's timeout has passed")
    func sleeps() throws {
        var server = MachineHarness()
        _ = try server.connect(timeout: 10_000)
        #expect(server.machine.nextDeadline.milliseconds(since: server.now) > 10_000)
    }
}
