import ConclaveCore
import ConclaveTree
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// `leaderServes=no`: the leader leaves all clients to the other members.
struct LeaderServesTests {
    @Test("With leaderServes=no, a server refuses clients while it leads and accepts them while it follows")
    func leaderTurnsAway() throws {
        var pair = LeaderAndLearner(leader: { $0.leaderServesClients = false }, learner: { _ in })
        let refused = pair.leader.open()
        pair.leader.handshake(refused, .new())
        #expect(pair.leader.closed[refused] == .leaderDoesNotServe)
        let served = try pair.connect()
        #expect(try pair.perform(.create("/a", [7]), on: served.id).header.error == .ok)
        #expect(pair.leader.machine.tree.sessions.count == 1)

        pair.leader.machine.stopServing(at: pair.leader.moment)
        let start = Zxid(epoch: pair.leader.machine.tree.lastProcessed.epoch + 1, counter: 0)
        pair.leader.machine.startServing(as: .follower, epochStart: start, at: pair.leader.moment)
        pair.leader.drain()
        let welcome = pair.leader.open()
        pair.leader.handshake(welcome, .new())
        #expect(pair.leader.closed[welcome] == nil)
    }

    @Test("With leaderServes=no, the leader also refuses to resume a session from another server")
    func leaderTurnsSessionsAway() throws {
        var pair = LeaderAndLearner(leader: { $0.leaderServesClients = false }, learner: { _ in })
        let (_, session) = try pair.connect()
        let refused = pair.leader.open()
        pair.leader.handshake(refused, .again(session))
        #expect(pair.leader.closed[refused] == .leaderDoesNotServe)
    }

    @Test("A standalone server accepts clients even with leaderServes=no")
    func alone() throws {
        var options = ServerOptions()
        options.leaderServesClients = false
        var harness = MachineHarness(options)
        let id = harness.open()
        harness.handshake(id, .new())
        #expect(harness.closed[id] == nil)
    }
}
