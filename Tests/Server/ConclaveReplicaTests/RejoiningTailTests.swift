import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import Testing

/// A follower's log ends with proposals whose commits it has not seen, and it then gets a snapshot.
struct RejoiningTailTests {
    /// What has happened since the follower last noted how far its log is committed.
    enum Meanwhile: CaseIterable { case nothing, newLeader, newLogFile }

    @Test(
        "A follower sets an uncommitted tail aside unless its present leader must have proposed it",
        arguments: Meanwhile.allCases)
    func uncommittedTail(_ meanwhile: Meanwhile) throws {
        var (ring, leader, followers) = try ReplicaRing.beating { ($0.commitLogCount, $0.snapshotSizeFactor) = (2, -1) }
        let mark = SimulatedDisk.folder + FileName.committed
        try ring.write(1...3)
        ring.advance(milliseconds: 2_000)
        let noted = try #require(ring.disk(followers[0]).contents(of: mark))
        // A server that had run alone on these files would also have begun a new log.
        if meanwhile == .newLogFile { try ring.crash(followers[0]) }
        ring.advance(milliseconds: 2_000)
        try ring.write(4...6)
        ring.cut(followers[0])
        try ring.crash(followers[0]) { $0.put(noted, at: mark) }
        try ring.write(7...8)
        if meanwhile == .newLeader { try ring.crash(leader) }
        ring.advance(milliseconds: 3_000)
        try ring.write(9...20)
        ring.heal()
        ring.advance(milliseconds: 5_000)
        #expect(ring.allServe(1...20) && ring.hasSaid(followers[0], "sends a snapshot"))
        #expect(ring.disk(followers[0]).paths.contains { $0.contains(FileName.replaced) } == (meanwhile != .nothing))
    }
}
