import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree
import ConclaveWire
import Testing

/// Servers whose disks hold another history than their ensemble's, or another part of it.
struct ClusterIDTests {
    private static let record = SimulatedDisk.folder + FileName.history

    private func ids(_ ring: ReplicaRing) -> Set<ClusterID?> { Set(ring.nodes.map(\.clusterID)) }

    /// Whether a file below a folder holds the name of a node.
    private func keeps(_ disk: SimulatedDisk, _ node: Int, in folder: String) -> Bool {
        let name: [UInt8] = [0, 0, 0, UInt8("/\(node)".utf8.count)] + Array("/\(node)".utf8)
        return disk.paths.contains {
            $0.hasPrefix(SimulatedDisk.folder + folder) && disk.contents(of: $0)?.contains(name) == true
        }
    }

    /// Servers 1 and 2 of an ensemble that is cut apart start from old disks and write. Then server 3 is back.
    private func rollBackMajority(of ring: inout ReplicaRing, to old: [SimulatedDisk], writing names: ClosedRange<Int>)
        throws
    {
        for id: ServerID in [1, 2] { try ring.crash(id) { $0 = old[Int(id.rawValue) - 1].afterCleanEnd() } }
        for id: ServerID in [1, 2] { ring.heal(id) }
        ring.advance(milliseconds: 3_000)
        try ring.write(names)
        ring.heal()
        ring.advance(milliseconds: 5_000)
    }

    @Test("All members, observers included, share one cluster id, which survives restarts and a lost disk")
    func oneID() throws {
        var (ring, _, _) = try ReplicaRing.beating(observers: 1)
        let id = try #require(ring.nodes[0].clusterID)
        #expect(ids(ring) == [id])
        try ring.restart { _, _ in }
        try ring.crash(2) { $0 = SimulatedDisk() }
        ring.advance(milliseconds: 5_000)
        #expect(ids(ring) == [id])
    }

    @Test("The members agree on one cluster id, at whichever disk write the first leader crashes")
    func firstLeaderLost() throws {
        for steps in 0..<8 {
            var ring = try ReplicaRing(3, apart: true)
            ring.stopDisk(3)
            ring.heal()
            for _ in 0..<steps {
                ring.advance(milliseconds: 200)
                ring.stepDisk(3)
            }
            ring.cut(3)
            try ring.crash(3)
            ring.advance(milliseconds: 8_000)
            ring.heal()
            ring.advance(milliseconds: 8_000)
            #expect(ring.serving == ring.ids && ids(ring).count == 1 && ids(ring) != [nil], "after \(steps) steps")
        }
    }

    @Test("An ensemble without a cluster id gets one, and members with a corrupt id file learn the id again")
    func withoutID() throws {
        var ring = try ReplicaRing.written()
        try ring.restart { _, disk in disk.lose(Self.record) }
        ring.advance(milliseconds: 2_000)
        let id = try #require(ring.nodes[0].clusterID)
        try ring.restart { server, disk in if server != 1 { disk.flipBit(100, in: Self.record) } }
        ring.advance(milliseconds: 2_000)
        #expect(ring.allServe(1...4) && ids(ring) == [id])
    }

    @Test("A member with another cluster id and a higher epoch never leads or serves, and logs how to fix that")
    func restoredMember() throws {
        var ring = try ReplicaRing.written()
        let old = ring.disk(1)
        try ring.write(5...6)
        try ring.crash(1) {
            var volume = Volume(disk: old.afterCleanEnd())
            try HistoryRecord(.settled(ClusterID(random: 0xAB)), .ensemble).publish(in: "/data/version-2", &volume)
            $0 = volume.disk
            for name in ["acceptedEpoch", "currentEpoch"] {
                $0.put(Array("10001".utf8), at: SimulatedDisk.folder + name)
            }
        }
        ring.advance(milliseconds: 10_000)
        #expect(ring.serving == [2, 3] && ring.nodes[2].currentEpoch == 1)
        try ring.restart { _, _ in }
        ring.advance(milliseconds: 10_000)
        #expect(ring.serving == [2, 3] && ring.shows(6, at: 2) && ring.nodes[2].currentEpoch == 2)
        #expect(ring.hasSaid(2, "server 1 has cluster id 00000000000000ab") && !ring.hasSaid(2, "mv "))
        #expect(ring.remedies[1]?.last == .choose)
        try ring.crash(1) { $0 = SimulatedDisk() }
        ring.advance(milliseconds: 2_000)
        #expect(ring.allServe(1...6))
    }

    @Test("The survivor of two lost disks keeps its log and does not join a history that the other two have founded")
    func survivor() throws {
        var ring = try ReplicaRing.written()
        for id in ring.ids { ring.cut(id) }
        for id: ServerID in [1, 2] { try ring.crash(id) { $0 = .ofFounder } }
        for id: ServerID in [1, 2] { ring.heal(id) }
        ring.advance(milliseconds: 30_000)
        try #require(ring.serving == [1, 2])
        ring.heal()
        ring.advance(milliseconds: 70_000)
        #expect(ring.serving == [1, 2] && keeps(ring.disk(3), 4, in: "log."))
    }

    @Test(
        "A follower sets aside the writes that a majority restored from old disks lacks, and then follows",
        arguments: [false, true])
    func oldDisks(knowsCommitted: Bool) throws {
        var ring = try ReplicaRing.written()
        let old = [ring.disk(1), ring.disk(2)]
        try ring.write(5...6)
        ring.advance(milliseconds: 3_000)
        for id in ring.ids { ring.cut(id) }
        try ring.crash(3) { if !knowsCommitted { $0.lose(SimulatedDisk.folder + FileName.committed) } }
        try rollBackMajority(of: &ring, to: old, writing: 7...8)
        #expect(ring.allServe(7...8) && !ring.shows(6, at: 3))
        #expect(keeps(ring.disk(3), 6, in: knowsCommitted ? "conclave.replaced/1/log." : "conclave.replaced/cut-1.log"))
        #expect(ring.hasSaid(3, "/data/version-2/conclave.replaced"))
    }

    @Test(
        "A follower keeps its files when a majority on old disks sends it a snapshot, even in a reused epoch",
        arguments: [false, true])
    func oldDisksAndSnapshot(hasNewEpoch: Bool) throws {
        var ring = try ReplicaRing(3, apart: false, ensemble: { ($0.commitLogCount, $0.snapshotSizeFactor) = (2, -1) })
        ring.advance(milliseconds: 1_000)
        try ring.write(1...4)
        let old = [ring.disk(1), ring.disk(2)]
        if hasNewEpoch { try ring.restart { _, _ in } }
        ring.advance(milliseconds: 2_000)
        try ring.write(5...6)
        ring.advance(milliseconds: 3_000)
        for id in ring.ids { ring.cut(id) }
        try rollBackMajority(of: &ring, to: old, writing: 7...20)
        #expect(ring.allServe(7...20) && keeps(ring.disk(3), 6, in: "conclave.replaced/1/log."))
        #expect(ring.hasSaid(3, hasNewEpoch ? "diverged from its leader in epoch 2" : "which its leader lacks"))
    }

    @Test(
        "A follower keeps its writes when a majority on old disks has no record of the epoch that it began",
        arguments: [false, true], [false, true])
    func unrecordedEpoch(hasNewEpoch: Bool, sendsSnapshot: Bool) throws {
        // A digest would reveal the divergence in a DIFF, so those cases run without digests.
        var ring = try ReplicaRing(
            3, apart: false, configure: { $0.digestEnabled = sendsSnapshot },
            ensemble: { if sendsSnapshot { ($0.commitLogCount, $0.snapshotSizeFactor) = (2, -1) } })
        ring.advance(milliseconds: 1_000)
        try ring.write(1...4)
        let old = [ring.disk(1), ring.disk(2)]
        let oldRecords = try old.map { try #require($0.contents(of: Self.record)) }
        if hasNewEpoch { try ring.restart { _, _ in } }
        ring.advance(milliseconds: 2_000)
        try ring.write(5...6)
        ring.advance(milliseconds: 3_000)
        for id in ring.ids { ring.cut(id) }
        for id: ServerID in [1, 2] { try ring.crash(id) { $0 = old[Int(id.rawValue) - 1].afterCleanEnd() } }
        for id: ServerID in [1, 2] { ring.heal(id) }
        ring.advance(milliseconds: 3_000)
        try ring.write(7...20)
        // A server has such files if it has caught up, and has stopped before it served.
        for id: ServerID in [1, 2] { ring.cut(id) }
        for id: ServerID in [1, 2] { try ring.crash(id) { $0.put(oldRecords[Int(id.rawValue) - 1], at: Self.record) } }
        for id: ServerID in [1, 2] { ring.heal(id) }
        ring.advance(milliseconds: 3_000)
        ring.heal()
        ring.advance(milliseconds: 5_000)
        #expect(ring.allServe(7...20) && !ring.shows(6, at: 3))
        #expect(keeps(ring.disk(3), 6, in: FileName.replaced))
        #expect(ring.hasSaid(3, hasNewEpoch || sendsSnapshot ? "the leader cannot confirm" : "which its leader lacks"))
    }

    @Test("A follower that is merely far behind gets a snapshot and sets no files aside")
    func farBehind() throws {
        var ring = try ReplicaRing(3, apart: false, ensemble: { ($0.commitLogCount, $0.snapshotSizeFactor) = (2, -1) })
        ring.advance(milliseconds: 1_000)
        try ring.write(1...4)
        ring.advance(milliseconds: 3_000)
        ring.cut(1)
        try ring.write(5...10)
        for id: ServerID in [2, 3] { try ring.crash(id) }
        ring.advance(milliseconds: 3_000)
        try ring.write(11...20)
        ring.heal()
        ring.advance(milliseconds: 5_000)
        #expect(ring.allServe(1...20) && ring.hasSaid(1, "sends a snapshot"))
        #expect(!ring.disk(1).paths.contains { $0.contains(FileName.replaced) })
    }

    @Test(
        "A member whose tree differs from the leader's sets its files aside and serves the leader's tree",
        arguments: [11...14, 11...12, 11...19])
    func otherTree(_ names: ClosedRange<Int>) throws {
        var twin = try ReplicaRing(3, apart: false)
        twin.advance(milliseconds: 1_000)
        try twin.write(names)
        var ring = try ReplicaRing.written()
        try #require(ring.nodes[0].clusterID == twin.nodes[0].clusterID)
        try ring.crash(1) {
            $0 = twin.disk(1).afterCleanEnd()
            $0.lose(SimulatedDisk.folder + FileName.committed)
        }
        ring.advance(milliseconds: 2_000)
        #expect(ring.allServe(1...4) && !ring.shows(11, at: 1) && keeps(ring.disk(1), 11, in: "conclave.replaced/1/"))
    }

    @Test("A follower whose in-memory tree has a digest mismatch stops serving and fetches the leader's tree")
    func wrongDigest() throws {
        var ring = try ReplicaRing.written()
        ring.spoilTree(of: 1)
        try ring.write(5...5)
        ring.advance(milliseconds: 2_000)
        #expect(
            ring.hasSaid(1, "stopped serving: digest mismatch in the tree")
                && ring.roles[0].suffix(2) == [.none, .follower])
        #expect(ring.allServe(1...5) && ring.nodes[0].tree.digest == ring.nodes[2].tree.digest)
    }

    @Test("Repeated digest mismatches make a follower set its files aside only the first time")
    func wrongDigestTwice() throws {
        var ring = try ReplicaRing.written()
        for name in 5...7 {
            ring.spoilTree(of: 1)
            try ring.write(name...name)
            ring.advance(milliseconds: 2_000)
        }
        #expect(ring.allServe(5...7) && keeps(ring.disk(1), 4, in: "conclave.replaced/1/"))
        #expect(!ring.disk(1).paths.contains { $0.contains("conclave.replaced/2/") })
    }

    @Test("A member replaces a cluster id that a standalone server left in its folder with the ensemble's id")
    func staleRecord() throws {
        var ring = try ReplicaRing.written()
        let id = try #require(ring.nodes[0].clusterID)
        try ring.crash(1) {
            var volume = Volume(disk: $0)
            try HistoryRecord(.settled(ClusterID(random: 0xAB)), .alone).publish(in: "/data/version-2", &volume)
            $0 = volume.disk
        }
        ring.advance(milliseconds: 2_000)
        #expect(ring.allServe(1...4) && ids(ring) == [id])
    }

    @Test(
        "An ensemble recovers unaided when one member's files are copied to all, or two volumes are swapped",
        arguments: [[1, 1, 1], [2, 1, 3]])
    func borrowed(_ sources: [Int]) throws {
        var ring = try ReplicaRing.written()
        let disks = ring.ids.map { ring.disk($0).afterCleanEnd() }
        try ring.restart { id, disk in disk = disks[sources[Int(id.rawValue) - 1] - 1] }
        ring.advance(milliseconds: 2_000)
        #expect(ring.allServe(1...4))
        // They are the servers' own files now.
        ring.cut(1)
        for id: ServerID in [2, 3] { try ring.crash(id) }
        ring.advance(milliseconds: 2_000)
        #expect(ring.serving == [2, 3])
    }

    @Test("A copy of a lagging member's disk does not outvote the member with newer writes")
    func borrowedAndBehind() throws {
        var ring = try ReplicaRing.written()
        ring.cut(2)
        try ring.write(5...6)
        let behind = ring.disk(2).afterCleanEnd()
        try ring.restart { id, disk in if id == 3 { disk = behind } }
        ring.advance(milliseconds: 5_000)
        #expect(ring.allServe(1...6))
    }

    @Test("Empty servers begin no new history while a voter with data is reachable but slow to answer")
    func slowSurvivor() throws {
        var ring = try ReplicaRing.written()
        ring.silence(3, hears: true)
        for id: ServerID in [1, 2] { ring.cut(id) }
        ring.heal()
        for id: ServerID in [1, 2] { try ring.crash(id) { $0 = SimulatedDisk() } }
        ring.advance(milliseconds: 3_000)
        ring.endSilence()
        ring.advance(milliseconds: 20_000)
        #expect(ring.serving.isEmpty && ring.nodes[0].currentEpoch == 0 && ring.nodes[1].currentEpoch == 0)
    }

    @Test("Emptied servers with accept-loss lose no data while their leader has not yet noticed their absence")
    func acceptedLossBesideLeader() throws {
        var ring = try ReplicaRing.written()
        try #require(ring.role(3) == .leader)
        ring.silence(3)
        for id: ServerID in [1, 2] {
            try ring.crash(id) {
                $0 = SimulatedDisk()
                $0.put([], at: "/data/" + Decision.acceptLoss.fileName)
            }
        }
        ring.endSilence()
        ring.advance(milliseconds: 30_000)
        #expect(ring.serving.isEmpty && ring.shows(4, at: 3))
    }

    @Test("One voter grows to three by a new server list, and a member that then loses its disk cannot vote")
    func oneToThree() throws {
        var ring = try ReplicaRing(3, apart: true)
        try ring.crash(1, voters: [1])
        ring.advance(milliseconds: 1_000)
        try ring.write(1...4)
        try ring.crash(1, voters: [1, 2, 3])
        ring.heal()
        ring.advance(milliseconds: 2_000)
        #expect(ring.allServe(1...4))
        ring.cut(3)
        try ring.crash(2) { $0 = SimulatedDisk() }
        try ring.crash(1)
        ring.advance(milliseconds: 10_000)
        #expect(ring.serving.isEmpty)
    }

    @Test("A reconfiguration can remove an observer and then add it as a voter")
    func observerToVoter() throws {
        var ring = try ReplicaRing(
            4, apart: false, observers: 1, configure: { ($0.reconfigEnabled, $0.skipACL) = (true, true) },
            ensemble: { $0.reconfigEnabled = true })
        ring.advance(milliseconds: 1_000)
        let changes: [ClientRequest] = [
            .reconfig(joining: nil, leaving: "4", newMembers: nil, version: -1),
            .reconfig(joining: "server.4=s4:1:2:participant;3", leaving: nil, newMembers: nil, version: -1),
        ]
        for change in changes {
            let client = try ring.greet(1, .new(timeout: 40_000)).0
            ring.send(change, xid: 1, on: client, at: 1)
            ring.advance(milliseconds: 2_000)
            #expect(ring.role(4) == .follower)
        }
        #expect(ring.nodes.allSatisfy { $0.configuration.voters.count == 4 })
    }
}
