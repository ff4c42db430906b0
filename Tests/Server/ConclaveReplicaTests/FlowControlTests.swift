import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveWire
import Testing

@testable import ConclaveReplica

/// Writes that do not fit into the send window, which has room for one write in these tests.
struct FlowControlTests {
    private func ring() throws -> (ring: ReplicaRing, leader: ServerID, followers: [ServerID]) {
        try ReplicaRing.beating { $0.sendWindowBytes = 1_500 }
    }

    @Test("A ping overtakes writes that a follower's send window holds back, and the writes complete in order")
    func pingPasses() throws {
        var (ring, leader, followers) = try ring()
        let (writer, _) = try ring.greet(followers[0], .new())
        for id in ring.ids { ring.stopDisk(id) }
        ring.create(1...10, on: writer, at: followers[0])
        ring.send(.ping, xid: ReservedXid.ping, on: writer, at: followers[0])
        ring.advance(milliseconds: 10)
        #expect(try ring.reply(writer)?.xid == ReservedXid.ping)
        #expect(ring.nodes[Int(leader.rawValue) - 1].member.server.pipeline.preparer.lastZxid.counter == 3)
        for id in ring.ids { ring.resumeDisk(id) }
        #expect(try (1...10).map { _ in try ring.reply(writer)?.xid } == Array(1...10))
    }

    @Test("A reconfiguration that waits for the send window still blocks a second one after a learner has left")
    func changeWaits() throws {
        var ring = try ReplicaRing(
            5, apart: false, configure: { ($0.reconfigEnabled, $0.skipACL) = (true, true) },
            ensemble: { ($0.reconfigEnabled, $0.sendWindowBytes) = (true, 1_500) })
        ring.advance(milliseconds: 3_000)
        let (client, _) = try ring.greet(5, .new())
        func remove(_ id: String) -> ClientRequest {
            .reconfig(joining: nil, leaving: id, newMembers: nil, version: -1)
        }
        for id in ring.ids { ring.stopDisk(id) }
        ring.create(1...3, on: client, at: 5)
        ring.send(remove("1"), xid: 4, on: client, at: 5)
        ring.cut(1)
        ring.send(remove("2"), xid: 5, on: client, at: 5)
        for id in ring.ids { ring.resumeDisk(id) }
        #expect(try (1...5).map { _ in try ring.reply(client)?.error }.suffix(2) == [.ok, .reconfigurationInProgress])
    }

    @Test("A session resumes on a follower only after its writes that wait for the send window are applied")
    func joinWaits() throws {
        var (ring, _, followers) = try ring()
        let (writer, answer) = try ring.greet(followers[0], .new())
        let session = try #require(answer)
        for id in ring.ids { ring.stopDisk(id) }
        ring.create(1...10, on: writer, at: followers[0])
        var request = ConnectRequest.new()
        (request.session, request.password) = (session.session, session.password)
        let (again, _) = try ring.greet(followers[0], request)
        ring.advance(milliseconds: 50)
        #expect(try ring.welcome(again) == nil)
        for id in ring.ids { ring.resumeDisk(id) }
        ring.advance(milliseconds: 10)
        #expect(try ring.welcome(again) != nil && ring.shows(10, at: followers[0]))
    }
}
