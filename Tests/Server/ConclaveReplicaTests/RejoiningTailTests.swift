import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import Testing

/// A follower's log ends with proposals whose commits it has not seen, and it then gets a snapshot.
struct RejoiningTailTests {
    @Test("A follower sets an uncommitted tail aside only if another leader has proposed it", arguments: [false, true])
    func uncommittedTail(hasNewLeader: Bool) throws {
        var (ring, leader, followers) = try ReplicaRing.beating { ($0.commitLogCount, $0.snapshotSizeFactor) = (2, -1) }
        try ring.write(1...6)
        ring.cut(followers[0])
        try ring.crash(followers[0]) { $0.lose(SimulatedDisk.folder + FileName.committed) }
        try ring.write(7...8)
        if hasNewLeader { try ring.crash(leader) }
        ring.advance(milliseconds: 3_000)
        try ring.write(9...20)
        ring.heal()
        ring.advance(milliseconds: 5_000)
        #expect(ring.allServe(1...20) && ring.hasSaid(followers[0], "sends a snapshot"))
        #expect(ring.disk(followers[0]).paths.contains { $0.contains(FileName.replaced) } == hasNewLeader)
    }
}
