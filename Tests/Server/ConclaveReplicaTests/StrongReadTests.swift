import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveWire
import Testing

/// A sync is answered only by a leader that has not been replaced.
struct StrongReadTests {
    private static let read: [ClientRequest] = [.sync(path: "/"), .exists(path: "/1", watch: false)]

    @Test(
        "A leader that has lost its quorum answers no sync, and neither do the learners still connected to it",
        arguments: [0, 20] as [Int64])
    func cutOff(lease: Int64) throws {
        var (ring, leader, followers) = try ReplicaRing.beating(5, observers: 1) { $0.leaseMilliseconds = lease }
        let servers = [leader, followers[0], 6]
        let clients = try servers.map { try ring.greet($0, .new(timeout: 40_000)).0 }
        for id in followers[1...] { ring.silence(id) }
        ring.advance(milliseconds: 19)
        for (client, id) in zip(clients, servers) {
            ring.send(Self.read + [.create("/\(id)0", [])], from: 1, on: client, at: id)
        }
        ring.advance(milliseconds: 300)
        for client in clients { #expect(try ring.reply(client) == nil) }
        ring.endSilence()
        for client in clients {
            for xid in 1...3 as ClosedRange<Int32> { #expect(try ring.reply(client)?.xid == xid) }
        }
    }

    @Test(
        "While clients keep syncing, the leader answers a sync from its lease without asking its followers",
        arguments: 0..<12 as Range<Int64>)
    func lease(phase: Int64) throws {
        var (ring, leader, _) = try ReplicaRing.beating()
        let (client, _) = try ring.greet(leader, .new(timeout: 40_000))
        ring.send(.sync(path: "/"), xid: 1, on: client, at: leader)
        #expect(try ring.reply(client)?.xid == 1)
        ring.advance(milliseconds: 300 + 9 * phase)
        ring.silence(leader)
        ring.send(.sync(path: "/"), xid: 2, on: client, at: leader)
        #expect(try ring.reply(client)?.xid == 2)
    }

    @Test("If the followers grant no lease, the leader confirms every sync with them without delay")
    func withoutLease() throws {
        var (ring, leader, _) = try ReplicaRing.beating { if $0.myID != 3 { $0.leaseMilliseconds = 0 } }
        try #require(leader == 3)
        let (client, _) = try ring.greet(leader, .new(timeout: 40_000))
        for xid in 1...3 as ClosedRange<Int32> {
            ring.advance(milliseconds: 1)
            if xid == 3 { ring.silence(leader) }
            ring.send(.sync(path: "/"), xid: xid, on: client, at: leader)
            #expect(try ring.reply(client)?.xid == (xid == 3 ? nil : xid))
        }
    }

    @Test(
        "No new leader is elected before the old leader's lease has ended, even if its followers have restarted",
        arguments: [false, true])
    func successor(restarts: Bool) throws {
        var (ring, leader, followers) = try ReplicaRing.beating { $0.leaseMilliseconds = 500 }
        ring.cut(leader)
        if restarts { for id in followers { try ring.crash(id) } }
        ring.advance(milliseconds: 390)
        #expect(ring.leader == leader)
        ring.advance(milliseconds: 150)
        #expect(followers.contains { $0 == ring.leader })
    }
}
