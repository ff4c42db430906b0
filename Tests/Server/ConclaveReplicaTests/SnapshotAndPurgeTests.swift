import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveWire
import Testing

/// When snapshots and purges are due, and that writes wait neither for them nor for a follower's log read.
struct SnapshotAndPurgeTests {
    private var ring: ReplicaRing
    private let leader: ServerID
    private let client: ConnectionID

    init() throws {
        var rules = StorageRules()
        rules.historyBytes = 3_000
        ring = try ReplicaRing(
            apart: false, rules: rules, snapshotEvery: 4,
            ensemble: { ($0.commitLogCount, $0.snapshotSizeFactor) = (2, 0) })
        ring.advance(milliseconds: 1_000)
        leader = try #require(ring.leader)
        client = try ring.greet(leader, .new(timeout: 40_000)).0
    }

    private mutating func overwrite(_ count: Int) {
        for _ in 0..<count {
            ring.send(
                .setData(path: "/1", data: [UInt8](repeating: 1, count: 1_000), version: -1), xid: 1, on: client,
                at: leader)
        }
    }

    @Test("A tree that only grows gets no snapshot, and an overwritten tree gets snapshots, of which three are kept")
    mutating func proportion() throws {
        ring.create(1...30, on: client, at: leader)
        overwrite(8)
        #expect(try ring.files(leader, beginning: "snapshot") == ["snapshot.0"])
        overwrite(12)
        #expect(try ring.files(leader, beginning: "snapshot").count == 2)
        overwrite(90)
        #expect(try ring.files(leader, beginning: "snapshot").count == 3)
        #expect(try ring.files(leader, beginning: "log").count <= 4)
    }

    @Test("Writes continue while snapshots and the log read for a returning follower are stalled")
    mutating func backgroundJobs() throws {
        let away: ServerID = leader == 1 ? 2 : 1
        ring.cut(away)
        ring.create(1...20, on: client, at: leader)
        ring.holdBackgroundJobs()
        ring.heal()
        ring.advance(milliseconds: 3_000)
        overwrite(20)
        ring.create(21...21, on: client, at: leader)
        #expect(ring.shows(21, at: leader) && !ring.shows(1, at: away))
        let waiting = ring.resumeBackgroundJobs()
        #expect(waiting == 3 && ring.shows(21, at: away))
    }
}
