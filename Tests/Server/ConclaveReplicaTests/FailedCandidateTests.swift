import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import Testing

/// Servers that are elected and never get to lead. Server 3 wins wherever the histories are equal.
struct FailedCandidateTests {
    private func apart(_ count: Int = 3, snapshots: Bool = false) throws -> ReplicaRing {
        try ReplicaRing(
            count, apart: true,
            ensemble: {
                ($0.leaderTimeoutMilliseconds, $0.leaseMilliseconds, $0.forceSnapshotSync) = (800, 20, snapshots)
            })
    }

    /// Servers that are apart, and may begin a history without having heard each other.
    private func founders(_ count: Int) throws -> ReplicaRing {
        var ring = try apart(count)
        for id in ring.ids { try ring.crash(id) { $0 = .ofFounder } }
        return ring
    }

    /// Until the next dials have been made and the election is over.
    private func meet(_ ring: inout ReplicaRing) {
        ring.heal()
        ring.advance(milliseconds: 60)
    }

    @Test(
        "A leader that hangs at any packet of discovery and synchronisation is replaced within a second",
        arguments: 1...7, [false, true])
    func hangs(atPacket count: Int, snapshots: Bool) throws {
        var ring = try apart(snapshots: snapshots)
        ring.hangsAtPacket = (3, count)
        meet(&ring)
        try #require(ring.hangsAtPacket == nil)
        ring.advance(milliseconds: 900)
        #expect(Set([ring.role(1), ring.role(2)]) == [.leader, .follower] && ring.leader != 3)
    }

    @Test("A leader that hangs while a follower joins is replaced within a second", arguments: 1...3)
    func hangsWhileOneJoins(atPacket count: Int) throws {
        var (ring, leader, followers) = try ReplicaRing.beating()
        ring.advance(milliseconds: 30)
        ring.hangsAtPacket = (leader, count)
        try ring.crash(followers[0])
        ring.advance(milliseconds: 990)
        #expect(followers.contains(try #require(ring.leader)))
    }

    @Test("An elected server whose disk stalls on its first epoch gives way to another leader, and later follows")
    func disk() throws {
        var ring = try apart()
        ring.stopDisk(3)
        meet(&ring)
        ring.advance(milliseconds: 900)
        #expect(ring.leader == 2 && ring.hasSaid(3, "disk stall"))
        ring.resumeDisk(3)
        ring.advance(milliseconds: 500)
        #expect(ring.leader == 2 && ring.serving == ring.ids)
    }

    @Test("An ensemble elects a leader even if every disk write takes a second")
    func allDisksSlow() throws {
        var ring = try apart()
        for id in ring.ids { ring.stopDisk(id) }
        meet(&ring)
        for _ in 0..<30 where ring.leader == nil {
            ring.advance(milliseconds: 1_000)
            for id in ring.ids { ring.stepDisk(id) }
        }
        #expect(ring.leader != nil)
    }

    @Test(
        "An elected server whose quorum port is unreachable gives way to another leader and follows it",
        arguments: [true, false])
    func closedPort(dropsPackets: Bool) throws {
        var ring = try apart()
        let isClosed = { (_: ServerID, to: ServerID, port: PeerPort) in to == 3 && port == .quorum }
        if dropsPackets { ring.isSwallowed = isClosed } else { ring.isRefused = isClosed }
        meet(&ring)
        ring.advance(milliseconds: 900)
        #expect(
            ring.leader == 2 && ring.serving == ring.ids
                && ring.hasSaid(3, "no quorum has connected to the quorum port"))
    }

    @Test("A follower that cannot reach a healthy leader's quorum port logs the reason and retries with backoff")
    func followerLockedOut() throws {
        var (ring, leader, followers) = try ReplicaRing.beating()
        ring.isRefused = { from, _, port in from == followers[0] && port == .quorum }
        try ring.crash(followers[0])
        ring.advance(milliseconds: 60_000)
        let complaints = ring.notes[followers[0], default: []].filter { $0.contains("could not be reached") }
        #expect(ring.leader == leader && (3...10).contains(complaints.count) && complaints[0].hasSuffix("refused"))
        ring.silence(leader)
        ring.advance(milliseconds: 950)
        #expect(ring.notes[followers[0], default: []].contains { $0.contains("nothing was heard") })
    }

    @Test("In a star of five servers, the only server that reaches all the others becomes the leader")
    func star() throws {
        var ring = try founders(5)
        ring.isRefused = { from, to, _ in from != 1 && to != 1 }
        meet(&ring)
        ring.advance(milliseconds: 6_000)
        #expect(ring.leader == 1 && ring.serving == ring.ids)
    }

    @Test("The only server that reaches a quorum becomes the leader, even after a restart resets its election round")
    func starWithHistory() throws {
        var (ring, _, _) = try ReplicaRing.beating(5)
        ring.isRefused = { from, to, _ in from != 1 && to != 1 }
        for id in ring.ids { ring.cut(id) }
        for id: ServerID in [1, 2] { ring.heal(id) }
        ring.advance(milliseconds: 8_000)
        try ring.crash(1)
        ring.heal(3)
        ring.advance(milliseconds: 8_000)
        #expect(ring.leader == 1 && ring.serving == [1, 2, 3])
    }

    @Test("A server that withdrew its candidacy for lack of a quorum helps to form one when enough servers are back")
    func comesBack() throws {
        var ring = try founders(5)
        ring.isRefused = { from, to, _ in min(from, to) < 4 }
        meet(&ring)
        ring.advance(milliseconds: 5_000)
        ring.isRefused = { from, to, _ in min(from, to) < 3 }
        ring.advance(milliseconds: 3_000)
        #expect(ring.serving == [3, 4, 5])
    }
}
