import ConclaveBackup
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree
import Testing

/// A disk that turns into a later state of itself after some looks at it.
private final class ChangingDisk: Disk {
    typealias File = SimulatedDisk.File
    var disk: SimulatedDisk
    var later: SimulatedDisk?
    var looks = 0

    init(_ disk: SimulatedDisk) { self.disk = disk }

    private func look() -> ChangingDisk {
        if looks == 0, let later = later.take() { disk = later }
        looks -= 1
        return self
    }

    func list(_ path: String) throws(DiskError) -> [String] { try look().disk.list(path) }
    func exists(_ path: String) throws(DiskError) -> Bool { try look().disk.exists(path) }
    func open(_ path: String) throws(DiskError) -> File { try look().disk.open(path) }
    func size(of file: File) throws(DiskError) -> Int64 { try look().disk.size(of: file) }
    func read(_ file: File, at offset: Int64, count: Int, into buffer: inout [UInt8]) throws(DiskError) -> Int {
        try look().disk.read(file, at: offset, count: count, into: &buffer)
    }
    func createDirectory(_ path: String) throws(DiskError) { try disk.createDirectory(path) }
    func synchronizeDirectory(_ path: String) throws(DiskError) { try disk.synchronizeDirectory(path) }
    func openForWriting(_ path: String) throws(DiskError) -> File { try disk.openForWriting(path) }
    func create(_ path: String) throws(DiskError) -> File { try disk.create(path) }
    func close(_ file: File) {}
    func write(_ file: File, _ bytes: Span<UInt8>, at offset: Int64) throws(DiskError) {
        try disk.write(file, bytes, at: offset)
    }
    func preallocate(_ file: File, size: Int64) throws(DiskError) { try disk.preallocate(file, size: size) }
    func truncate(_ file: File, to size: Int64) throws(DiskError) { try disk.truncate(file, to: size) }
    func synchronize(_ file: File) throws(DiskError) { try disk.synchronize(file) }
    func rename(_ path: String, to newPath: String) throws(DiskError) { try disk.rename(path, to: newPath) }
    func remove(_ path: String) throws(DiskError) { try disk.remove(path) }
}

@Suite("Backups of files that change")
struct BackupRaceTests {
    @Test(
        "A log truncation or purge between any two reads of a backup never makes a lost proposal restorable",
        arguments: [false, true])
    func race(purges: Bool) throws {
        var world = try BackupWorld(epoch: 1)
        try world.put("/a")
        try world.snapshot()
        try world.put("/b")
        let committed = world.zxid
        try world.put("/a", [1])
        let (ghost, before) = (world.zxid, world.store.disk)
        try world.cut(to: committed)
        // Leads to the same digest with the lost proposal and without.
        try world.put("/a", [2])
        if purges { try world.purge() }
        for looks in 0... {
            let disk = ChangingDisk(before)
            (disk.later, disk.looks) = (world.store.disk, looks)
            var copier = try BackupCopier(
                from: LiveDataReader(dataDirectory: "/data", logDirectory: "/data", disk: disk),
                to: BackupFolder("/backup", disk: ChangingDisk(world.copier.folder.disk)))
            let now = WallTime(milliseconds: world.time)
            // The round in which the files change may fail.
            try? copier.copy(now: now)
            let isLast = disk.later != nil
            disk.looks = 0
            try copier.copy(now: now, witness: .init(session: BackupWorld.session, committed: world.zxid))
            var reader = try BackupReader(copier.folder)
            #expect(try reader.restore(RestoreOptions()).1.digest == world.tree.digest, "after \(looks)")
            #expect(throws: StorageError.self, "after \(looks)") {
                try reader.restore(RestoreOptions(to: .zxid(ghost)))
            }
            if isLast { return #expect(looks > 15) }
        }
    }
}
