import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree
import Testing

/// Servers whose disks have lost something.
struct HealingTests {
    enum Loss: CaseIterable {
        case flippedBit, shortLog, missingLog, missingSnapshot, logDisk, lowerEpoch, higherEpoch, foreignDisk, emptyDisk

        func strike(_ disk: inout SimulatedDisk, other: SimulatedDisk) throws {
            let (folder, log) = (SimulatedDisk.folder, SimulatedDisk.firstLog)
            switch self {
            case .flippedBit: disk.flipBit(try #require(disk.entries().last).lowerBound * 8 + 400, in: log)
            case .shortLog: disk.cut(log, to: try disk.entries()[3].lowerBound)
            case .missingLog: disk.lose(log)
            case .missingSnapshot: disk.lose(folder + "snapshot.0")
            case .logDisk: for path in [log, folder + "conclave.confirmed"] { disk.lose(path) }
            case .lowerEpoch: disk.flipBit(0, in: folder + "currentEpoch")
            case .higherEpoch: disk.flipBit(1, in: folder + "currentEpoch")
            case .foreignDisk: disk = other
            case .emptyDisk: disk = SimulatedDisk()
            }
        }
    }

    @Test(
        "A member with damaged data forms no quorum with a lagging member, and heals when the leader is back",
        arguments: Loss.allCases)
    func forgetsNothing(_ loss: Loss) throws {
        var ring = try ReplicaRing.written()
        let leader = try #require(ring.leader)
        let others = ring.ids.filter { $0 != leader }
        let (behind, victim) = (others[0], others[1])
        ring.cut(behind)
        try ring.write(5...6)
        ring.cut(leader)
        let other = ring.disk(behind)
        try ring.crash(victim) { try loss.strike(&$0, other: other) }
        ring.heal(behind)
        ring.advance(milliseconds: 40_000)
        #expect(ring.serving.isEmpty)
        #expect(
            [victim, nil, behind].contains { ring.advisesRecovery(victim, of: $0) }
                && ring.hasSaid(victim, "docs/operations/Recovery.md"))

        ring.heal()
        ring.advance(milliseconds: 5_000)
        #expect(ring.allServe(1...6))
        #expect(try ring.files(victim, beginning: "conclave.healing").isEmpty)
        // It counts again, also after a restart.
        ring.cut(leader)
        try ring.crash(victim)
        ring.advance(milliseconds: 10_000)
        #expect(ring.serving == others)
    }

    @Test("A member that heals a corrupt log keeps the damaged file unchanged in conclave.damaged")
    func setsAside() throws {
        var ring = try ReplicaRing.written()
        var damaged: [UInt8]?
        try ring.crash(1) {
            try $0.spoil(node: 2)
            damaged = $0.contents(of: SimulatedDisk.firstLog)
        }
        ring.advance(milliseconds: 2_000)
        #expect(ring.allServe(1...4))
        #expect(ring.disk(1).contents(of: SimulatedDisk.folder + "conclave.damaged/log.100000001") == damaged)
        #expect(ring.hasSaid(1, "log.100000001 at byte") && !ring.hasSaid(1, "Restore"))
    }

    @Test("Two members with empty disks form no quorum with the intact third, even after accept-loss")
    func twoEmpty() throws {
        var ring = try ReplicaRing.written()
        try ring.restart { id, disk in if id != 1 { disk = SimulatedDisk() } }
        ring.advance(milliseconds: 40_000)
        #expect(ring.serving.isEmpty)
        try ring.restart { id, disk in if id != 1 { disk.put([], at: "/data/conclave.accept-loss") } }
        ring.advance(milliseconds: 40_000)
        #expect(ring.serving.isEmpty && ring.advisesRecovery(2, of: 1))
        #expect(ring.disk(2).contents(of: "/data/conclave.accept-loss") == nil)
    }

    @Test("Members with intact writes before a corruption ignore accept-loss, and advise a recovery")
    func ignoresAcceptedLoss() throws {
        var ring = try ReplicaRing.written()
        try ring.restart { _, disk in
            try disk.spoil(node: 3)
            disk.put([], at: "/data/conclave.accept-loss")
        }
        ring.advance(milliseconds: 40_000)
        #expect(ring.serving.isEmpty && ring.advisesRecovery(1, of: 3))
    }

    @Test("With accept-loss, members without intact data begin an empty history, and keep their logs")
    func acceptsLoss() throws {
        var ring = try ReplicaRing.written()
        let last = ring.nodes[0].tree.lastProcessed
        try ring.restart { _, disk in
            disk.lose(SimulatedDisk.folder + "snapshot.0")
            disk.put([], at: "/data/conclave.accept-loss")
        }
        ring.advance(milliseconds: 5_000)
        #expect(ring.serving == ring.ids && !ring.shows(1, at: 3))
        #expect(ring.nodes.allSatisfy { $0.currentEpoch > Int64(last.epoch) })
        #expect(ring.disk(1).contents(of: SimulatedDisk.folder + "conclave.replaced/1/log.100000001") != nil)
    }

    @Test("While a voter is unreachable, an emptied member waits for its forgotten promises to lapse before it follows")
    func forgottenPromise() throws {
        var ring = try ReplicaRing.written(5)
        let others = ring.ids.filter { $0 != ring.leader }
        ring.cut(others[0])
        try ring.crash(others[1]) { $0 = SimulatedDisk() }
        ring.advance(milliseconds: 21_000)
        #expect(!ring.role(others[1]).hasQuorum)
        ring.advance(milliseconds: 2_000)
        #expect(ring.role(others[1]) == .follower)
    }

    @Test("A member with a corrupt log does not enter read-only mode")
    func noReads() throws {
        var ring = try ReplicaRing(3, apart: false, configure: { $0.readOnlyMode = true })
        ring.advance(milliseconds: 1_000)
        try ring.write(1...4)
        for id in ring.ids { ring.cut(id) }
        try ring.crash(1) { try $0.spoil(node: 1) }
        ring.advance(milliseconds: 20_000)
        #expect(ring.role(1) == .none && ring.role(2) == .readOnly)
    }

    @Test("After an epoch without writes, a new leader reaches its quorum by sending a snapshot to a follower")
    func emptyEpoch() throws {
        var ring = try ReplicaRing(3, apart: false, ensemble: { $0.forceSnapshotSync = $0.myID == 2 })
        ring.advance(milliseconds: 1_000)
        try ring.write(1...4)
        try ring.restart { _, _ in }
        ring.advance(milliseconds: 1_000)
        try #require(ring.leader == 3)
        ring.cut(3)
        // Server 3 notices that it is alone one tick after it began to lead, which the lease has delayed slightly.
        ring.advance(milliseconds: 1_100)
        #expect(ring.serving == [1, 2] && ring.shows(4, at: 1))
    }

    @Test("If the leader is lost at any step of a member's healing, the member votes exactly if it has healed")
    func leaderLost() throws {
        var start = try ReplicaRing.written()
        start.cut(1)
        try start.crash(1) { $0 = SimulatedDisk() }
        start.stopDisk(1)
        start.heal()
        start.advance(milliseconds: 1_000)
        var outcomes: Set<Bool> = []
        for _ in 0..<10 {
            var ring = start
            ring.cut(try #require(ring.leader))
            ring.resumeDisk(1)
            ring.advance(milliseconds: 2_000)
            #expect(ring.serving.isEmpty == ring.nodes[0].isHealing)
            outcomes.insert(ring.serving.isEmpty)
            start.stepDisk(1)
        }
        #expect(outcomes.count == 2)
    }

    @Test("In an ensemble of two voters, a voter with an empty disk gets its data from the other")
    func pair() throws {
        var ring = try ReplicaRing.written(2)
        try ring.crash(2) { $0 = SimulatedDisk() }
        ring.advance(milliseconds: 5_000)
        #expect(ring.allServe(1...4))
    }
}
