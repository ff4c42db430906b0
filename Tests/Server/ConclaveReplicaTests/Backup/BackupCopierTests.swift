import ConclaveBackup
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree
import TestLanes
import Testing

@Suite("Taking backups")
struct BackupCopierTests {
    @Test("A second backup run copies only new transactions, and a third run copies nothing")
    func incremental() throws {
        var world = try BackupWorld()
        try world.put("/a")
        #expect(try world.backUp().transactions == 2)
        try world.snapshot()
        try world.put("/b")
        try world.reopen()
        let second = try world.backUp()
        #expect(second.transactions == 1 && second.snapshots == 0)
        let operations = world.copier.folder.disk.operationCount
        #expect(try world.backUp() == BackupProgress())
        #expect(world.copier.folder.disk.operationCount == operations)
    }

    @Test("Logs that were purged before a backup are reported as a gap, and a restore into the gap is refused")
    func gap() throws {
        var world = try BackupWorld()
        try world.backUp()
        let before = world.zxid
        try world.put("/a")
        let (lost, time) = (world.zxid, world.time)
        try world.purge()
        try world.reopen()
        #expect(try world.backUp().gaps == [before...world.zxid])
        #expect(world.refusal(.zxid(lost)) == .gap && world.refusal(.time(time)) == .gap)
        #expect(world.refusal(.zxid(before)) == nil && world.refusal(.time(world.time + 6)) == .gap)
        #expect(try world.restore(.time(world.time + 5)).report.digest == world.tree.digest)
    }

    @Test("A backup restores an uncommitted proposal only on request, and never once the proposal was truncated")
    func cut() throws {
        var world = try BackupWorld(epoch: 1)
        let committed = world.zxid
        try world.put("/ghost")
        let ghost = world.zxid
        try world.backUp(committed: committed)
        #expect(try world.restore().report.moment == committed)
        #expect(world.refusal(.zxid(ghost)) == .gap && world.refusal(.time(world.time)) == .gap)
        #expect(world.refusal(.zxid(ghost), unconfirmed: true) == nil)
        try world.cut(to: committed)
        try world.put("/real")
        #expect(try world.backUp(committed: world.zxid).cuts == [committed...ghost])
        #expect(world.refusal(.zxid(ghost), unconfirmed: true) == .gap)
        #expect(try world.restore().report.digest == world.tree.digest)
    }

    @Test(
        "A proposal that the leader's snapshot discarded cannot be restored, even though the digests match",
        arguments: [true, false])
    func replaced(isLost: Bool) throws {
        var world = try BackupWorld(epoch: 1)
        try world.put("/a")
        let leader = world.tree
        try world.put("/a", [1])
        let proposal = world.zxid
        if isLost { world.tree = leader }
        world.epoch = 2
        world.tree.beginEpoch(at: Zxid(epoch: 2, counter: 0))
        try world.snapshot(isReceived: true)
        try world.put("/a", [2])
        #expect(try world.backUp(committed: world.zxid).gaps.count == (isLost ? 1 : 0))
        #expect(world.refusal(.zxid(proposal)) == (isLost ? .gap : nil))
        #expect(try world.restore().report.digest == world.tree.digest)
    }

    @Test("Neither a client of another ensemble nor a later standalone server confirms a proposal in a backup")
    func strangers() throws {
        var world = try BackupWorld(epoch: 1)
        let proposal = world.zxid
        try world.backUp(committed: proposal, as: SessionID(rawValue: 8))
        #expect(!world.copier.isCurrent && world.refusal(.zxid(proposal)) == .gap)
        var restored = try BackupWorld()
        (restored.epoch, restored.copier) = (9, world.copier)
        try restored.put("/a")
        try restored.purge()
        try restored.backUp()
        #expect(restored.refusal(.zxid(proposal)) == .gap && restored.refusal(.zxid(restored.zxid)) == nil)
    }

    @Test(
        "A backup refuses data of another history, whether it is shorter, longer or from a later epoch",
        arguments: [(0, 0), (0, 3), (2, 1)])
    func foreign(epoch: Int, count: Int) throws {
        var (world, other) = (try BackupWorld(), try BackupWorld(epoch: UInt32(epoch)))
        try world.put("/a")
        try world.backUp()
        for _ in 0..<count { try other.put("/b") }
        other.copier = world.copier
        #expect(throws: StorageError.self) { try other.backUp() }
        #expect(other.copier.published == world.copier.published)
    }

    @Test("A backup that starts from a fuzzy snapshot begins at the last change in that snapshot")
    func fuzzy() throws {
        var world = try BackupWorld()
        try world.put("/a")
        let name = world.zxid
        try world.put("/b")
        try world.write(.setACL(path: "/a", acl: .readOnly, version: 1))
        try world.snapshot(named: name)
        world.store.disk.lose("/data/version-2/snapshot.0")
        try world.backUp()
        #expect(world.copier.published.parts.map(\.start) == [world.zxid])
        #expect(try world.restore().report.digest == world.tree.digest)
    }

    @Test(
        "A corrupt log or a wrong digest fails the backup until a later snapshot lets it skip the damage",
        arguments: [true, false])
    func damagedSource(isDigest: Bool) throws {
        var world = try BackupWorld()
        if isDigest {
            var other = try BackupWorld()
            try other.put("/unlogged")
            try world.put("/logged")
            world.tree = other.tree
        }
        let sound = world.zxid
        for _ in 0..<3 { try world.put("/a") }
        if !isDigest { world.store.disk.flipBit(8 * 120, in: "/data/version-2/log.1") }
        #expect(#expect(throws: StorageError.self) { try world.backUp() }?.code == .corrupt)
        #expect(try world.restore().report.moment == sound)
        try world.snapshot()
        try world.put("/b")
        #expect(try world.backUp().damage.count == 1)
        #expect(try world.restore().report.digest == world.tree.digest)
    }

    @Test("A crash or a full disk at any step leaves a valid backup, and the next run completes it")
    func interrupted() throws {
        var world = try BackupWorld(epoch: 1)
        let committed = world.zxid
        try world.put("/ghost")
        try world.backUp(committed: committed)
        try world.cut(to: committed)
        for _ in 0..<3 { try world.put("/a", [UInt8](repeating: 1, count: 300)) }
        world.copier.partBytes = 0
        try world.reopen { $0 = $0.afterCleanEnd() }
        let before = world
        try world.reopen { $0.capturesCrashes = true }
        try world.backUp(committed: world.zxid)
        try #require(world.copier.folder.disk.captures.count > 30)
        for (step, disk) in world.copier.folder.disk.captures.enumerated() {
            for survival in sample(of: Survival.allCases, turn: step).map(Optional.some) + [nil] {
                var after = before
                if let survival {
                    try after.reopen { $0 = disk.afterCrash(survival, seed: UInt64(step)) }
                } else {
                    try after.reopen { $0.failures[step] = .full }
                    #expect(throws: StorageError.self) { try after.backUp(committed: world.zxid) }
                }
                #expect(after.damage() == [] && after.refusal(.zxid(committed)) == nil, "step \(step)")
                try after.backUp(committed: world.zxid)
                #expect(try after.restore().report.digest == world.tree.digest, "step \(step)")
            }
        }
    }

    @Test("Verifying a backup detects a flipped bit in any byte, and any missing file")
    func verifying() throws {
        var world = try BackupWorld()
        try world.backUp()
        let disk = world.copier.folder.disk
        try #require(disk.paths.count == 3 && world.damage() == [])
        for path in disk.paths {
            for byte in -1..<(try #require(disk.contents(of: path)).count) {
                var damaged = disk
                if byte < 0 { damaged.lose(path) } else { damaged.flipBit(8 * byte + byte % 8, in: path) }
                var reader = try? BackupReader(BackupFolder("/backup", disk: damaged))
                #expect(reader?.verify().damage != [], "\(path), byte \(byte)")
            }
        }
    }

    @Test("Retention removes old parts of a backup, but keeps the last part that is known to be committed")
    func keeping() throws {
        var world = try BackupWorld(epoch: 1)
        world.copier.keepMilliseconds = 1
        try world.backUp(committed: world.zxid)
        try world.put("/a")
        try world.purge()
        try world.backUp()
        #expect(world.copier.published.parts.count == 2)
        try world.backUp(committed: world.zxid)
        #expect(world.copier.folder.disk.paths == ["/backup/2.log", "/backup/2.snapshot", "/backup/catalog"])
    }
}
