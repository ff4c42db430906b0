import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import Testing

@testable import ConclaveReplica

struct SnapshotterTests {
    var tree = DataTree()
    var storage = StorageScheduler(StorageRules(), now: .start)
    var snapshots = Snapshotter(StorageRules(), of: 1, replayed: 0, treeBytes: 0)
    var log = ReplicatedLog(endingAt: .zero, recent: [], acceptedEpoch: 1, currentEpoch: 1, EnsembleOptions(myID: 1))
    var actions: [ReplicaAction] = []

    /// What is requested after a report.
    private mutating func after(_ report: SnapshotReport?, serial: Int = 1) -> [String] {
        if let report { _ = snapshots.stored(report, serial: serial, now: .start, &tree, &storage, &actions) }
        while snapshots.advance(&tree, log, keeping: nil, &storage, &actions) != nil {}
        return storage.requested()
    }

    @Test("A snapshot is sealed only after the log has synced every transaction in the snapshot")
    mutating func neverAheadOfLog() {
        var effects = TreeEffects()
        tree.apply(Proposal(1), effects: &effects)
        _ = snapshots.begin(&tree, &storage)
        #expect(after(nil) == ["begin"])
        #expect(after(.begun) == ["rollLog", "write"])
        #expect(after(.written) == ["write"])
        #expect(after(.written) == [])
        log.synced(through: Proposal(1).zxid)
        #expect(after(nil) == ["seal"])
        #expect(after(.finished) == [])
        #expect(!snapshots.isRunning && storage.isAtRest)
    }

    @Test("A learner is sent the next part of a snapshot only when its connection has taken the last one")
    mutating func onePartAtATime() {
        let link = LinkID(rawValue: 7)
        snapshots.send(to: link)
        _ = snapshots.begin(&tree, &storage)
        #expect(after(.begun) == ["begin", "rollLog", "write"])
        #expect(after(.written) == [] && actions.count == 1)
        snapshots.drained(link)
        #expect(after(nil) == ["write"])
    }

    @Test("A learner still gets its snapshot when the disk is too full to store one")
    mutating func fullDisk() {
        let link = LinkID(rawValue: 7)
        snapshots.send(to: link)
        _ = snapshots.begin(&tree, &storage)
        #expect(after(.postponed("full")) == ["begin"])
        #expect(snapshots.isRunning)
        snapshots.drained(link)
        #expect(after(nil) == [])
        guard case .link(let last)? = actions.last else { return #expect(actions.isEmpty) }
        #expect(last == .stream(link, SnapshotEncoder.streamEnd))
        #expect(!snapshots.isWanted(now: .start) && snapshots.isWanted(now: Instant(milliseconds: 60_000)))
    }

    @Test("A late report about an abandoned snapshot does not advance the next snapshot")
    mutating func lateReport() {
        _ = snapshots.begin(&tree, &storage)
        snapshots.abandon(&storage)
        tree.cancelSnapshot()
        _ = snapshots.begin(&tree, &storage)
        #expect(after(.begun, serial: 1) == ["begin", "abandon", "begin"])
        #expect(after(.begun, serial: 2) == ["rollLog", "write"])
    }
}
