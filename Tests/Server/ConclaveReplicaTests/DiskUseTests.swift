import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveWire
import TestLanes
import Testing

/// A small tree that is overwritten again and again.
@Suite(.aside) struct DiskUseTests {
    private func ring(purges: Bool = true, shortLogBytes: Int? = nil, capacity: Int? = nil) throws -> ReplicaRing {
        var rules = StorageRules()
        rules.purgesAfterSnapshots = purges
        rules.shortLogBytes = shortLogBytes ?? rules.shortLogBytes
        var ring = try ReplicaRing(1, apart: false, rules: rules, configure: { $0 = $0.withoutTurnBudget })
        try ring.crash(1) { $0.capacity = capacity }
        ring.advance(milliseconds: 1_000)
        return ring
    }

    /// Writes 20 kB at a time.
    private func overwrite(times: Int32, _ ring: inout ReplicaRing) throws {
        let (client, _) = try ring.greet(1, .new())
        let data = [UInt8](repeating: 7, count: 20_000)
        for xid in 1...times {
            let request: ClientRequest = xid == 1 ? .create("/v", data) : .setData(path: "/v", data: data, version: -1)
            ring.send(request, xid: xid, on: client, at: 1)
            let reply = try ring.reply(client)
            try #require(reply?.error == .ok)
        }
    }

    private func usedBytes(_ disk: SimulatedDisk) -> Int {
        disk.paths.reduce(0) { $0 + (disk.contents(of: $1)?.count ?? 0) }
    }

    @Test("Disk use stays within a multiple of the tree's size while one node is overwritten repeatedly")
    func proportion() throws {
        var ring = try ring(shortLogBytes: 10_000)
        try overwrite(times: 50, &ring)
        #expect(usedBytes(ring.disk(1)) < 16 * 20_000)
    }

    @Test("On a small volume, snapshots and purges come early enough for every write to succeed")
    func smallVolume() throws {
        var ring = try ring(capacity: 2_000_000)
        try overwrite(times: 150, &ring)
    }

    @Test("With purging off, no file is removed, and a warning names the purge key before the disk is full")
    func warning() throws {
        var ring = try ring(purges: false, capacity: 2_000_000)
        try overwrite(times: 90, &ring)
        #expect(ring.hasSaid(1, "autopurge.purgeInterval") && usedBytes(ring.disk(1)) > 1_800_000)
    }

    @Test("A member with nothing new to write starts and follows on a full disk")
    func fullDisk() throws {
        var (ring, _, followers) = try ReplicaRing.beating()
        try ring.write(1...4)
        ring.advance(milliseconds: 3_000)
        try ring.crash(followers[0]) { $0.capacity = usedBytes($0) }
        ring.advance(milliseconds: 3_000)
        #expect(ring.allServe(1...4))
    }
}
