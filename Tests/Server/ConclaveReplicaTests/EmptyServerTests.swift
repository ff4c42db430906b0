import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import Testing

/// A new history begins only when every voter has been heard, unless the operator has named the founders.
struct EmptyServerTests {
    @Test("Two servers that have lost their disks wait for the third, say so, and begin no history beside its data")
    func emptyMajority() throws {
        var ring = try ReplicaRing.written()
        for id in ring.ids { ring.cut(id) }
        for id: ServerID in [1, 2] { try ring.crash(id) { $0 = SimulatedDisk() } }
        for id: ServerID in [1, 2] { ring.heal(id) }
        ring.advance(milliseconds: 120_000)
        #expect(ring.serving.isEmpty && ring.hasSaid(1, "waits for server 3") && ring.hasSaid(1, "'initialize'"))
        ring.heal()
        ring.advance(milliseconds: 70_000)
        #expect(ring.serving.isEmpty && ring.advisesRecovery(1, of: 3))
    }

    @Test("A founder that hears of data does not elect it, because the absent voter may have more")
    func founderBesideData() throws {
        var ring = try ReplicaRing.written()
        ring.cut(1)
        ring.advance(milliseconds: 30_000)
        try ring.write(5...6)
        for id in ring.ids { ring.cut(id) }
        try ring.crash(2) { $0 = .ofFounder }
        for id: ServerID in [1, 2] { ring.heal(id) }
        ring.advance(milliseconds: 70_000)
        #expect(ring.serving.isEmpty)
        ring.heal()
        ring.advance(milliseconds: 70_000)
        #expect(ring.allServe(1...6))
    }

    @Test(
        "New servers that start one by one serve once all run, and founders as soon as they form a majority",
        arguments: [3, 4, 5, 7], [false, true])
    func inOrder(count: Int, areFounders: Bool) throws {
        var ring = try ReplicaRing(count, apart: true, ensemble: { $0.initLimit = 300 })
        for (index, id) in ring.ids.enumerated() {
            ring.heal(id)
            try ring.crash(id) { if areFounders { $0 = .ofFounder } }
            ring.advance(milliseconds: 1_500)
            #expect(ring.serving.count == (index < (areFounders ? count / 2 : count - 1) ? 0 : index + 1))
        }
    }

    @Test("Servers that start together do not mention the file initialize")
    func together() throws {
        let (ring, _, _) = try ReplicaRing.beating()
        #expect(!ring.ids.contains { ring.hasSaid($0, "'initialize'") })
    }
}
