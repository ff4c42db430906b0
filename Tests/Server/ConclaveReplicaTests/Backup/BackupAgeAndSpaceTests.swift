import ConclaveBackup
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree
import Testing

@Suite("The age of a backup, and its disk space")
struct BackupAgeAndSpaceTests {
    @Test("A backup's newest moment is the last time that can be restored, and excludes uncommitted proposals")
    func newestMoment() throws {
        var world = try BackupWorld(epoch: 1)
        try world.backUp()
        var folder = world.copier.folder
        #expect(try folder.newestMoment()?.zxid ?? .zero == .zero)
        try world.put("/a")
        let committed = world.zxid
        for proposals in [0, 2] {
            world.time += 60_000
            for _ in 0..<proposals { try world.put("/b") }
            try world.backUp(committed: committed)
            folder = world.copier.folder
            let moment = try #require(try folder.newestMoment())
            #expect(moment.zxid == committed && moment.milliseconds >= world.time - 20)
            #expect(world.refusal(.time(moment.milliseconds)) == nil)
            #expect(world.refusal(.time(moment.milliseconds + 1)) == .gap)
        }
        for file in ["/backup/1.log", "/backup/1.snapshot"] {
            var disk = world.copier.folder.disk
            disk.lose(file)
            folder = BackupFolder("/backup", disk: disk)
            #expect(#expect(throws: StorageError.self) { try folder.newestMoment() }?.code == .missing)
        }
    }

    @Test("The next backup run corrects a future time that a wrong clock has recorded")
    func wrongClock() throws {
        var world = try BackupWorld()
        try world.put("/a")
        for days: Int64 in [1, -1] {
            world.time += days * 86_400_000
            try world.backUp()
        }
        var folder = world.copier.folder
        #expect(try folder.newestMoment()?.milliseconds == world.time + 5)
    }

    @Test("Making room on a full backup disk removes expired parts, keeps the newest, and lets the backup resume")
    func fullDisk() throws {
        var world = try BackupWorld()
        for _ in 0..<3 {
            try world.put("/a", [UInt8](repeating: 1, count: 2_000))
            try world.purge()
            try world.backUp()
        }
        let newest = world.zxid
        try world.reopen { disk in disk.capacity = disk.paths.compactMap { disk.contents(of: $0)?.count }.reduce(0, +) }
        try world.put("/b")
        #expect(#expect(throws: StorageError.self) { try world.backUp() }?.code == .full)
        var folder = world.copier.folder
        #expect(try folder.makeRoom(forgettingBefore: nil) == false)
        #expect(try folder.makeRoom(forgettingBefore: 0) == false && folder.catalog().parts.count == 3)
        #expect(try folder.makeRoom(forgettingBefore: .max) == true)
        #expect(try folder.makeRoom(forgettingBefore: .max) == false)
        try world.reopen { $0 = folder.disk }
        #expect(try world.damage() == [] && world.restore().report.moment == newest)
        try world.backUp()
        #expect(try world.restore().report.digest == world.tree.digest)
    }
}
