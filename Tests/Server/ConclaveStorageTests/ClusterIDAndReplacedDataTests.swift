import ConclaveCore
import ConclaveSimulator
import ConclaveStorage
import TestLanes
import Testing

/// The id of a history, and what is kept of a history that is replaced.
@Suite(.aside) struct ClusterIDAndReplacedDataTests {
    private static let replaced = History.versionFolder + "/" + FileName.replaced + "/"

    @discardableResult
    private func alone(_ disk: inout SimulatedDisk, seed: UInt64 = 1, logs: String = History.folder) throws
        -> MemberData
    {
        var options = History.options
        options.seed = seed
        var (recovery, target) = (History.recovery(disk, options: options, logs: logs), ModelTarget())
        var (store, found) = try recovery.openStandalone(into: &target)
        _ = try store.append(History.batch(store.lastZxid.rawValue + 1...store.lastZxid.rawValue + 1))
        try store.close()
        disk = store.disk.afterCleanEnd()
        return found
    }

    @Test("Data without a cluster id gets one that survives restarts, and a corrupt cluster id record is ignored")
    func named() throws {
        var disk = try History.threeFiles()
        let record = try #require(try alone(&disk).history.record)
        #expect(record.claim.settledID != nil)
        #expect(try alone(&disk, seed: 2).history.record == record)
        let path = History.versionFolder + "/" + FileName.history
        for bit in stride(from: 0, to: try #require(disk.contents(of: path)).count * 8, by: 5) {
            var (damaged, target) = (disk, ModelTarget())
            damaged.flipBit(bit, in: path)
            var recovery = History.recovery(damaged)
            #expect(try recovery.open(member: 1, into: &target).found.history.record == nil)
        }
    }

    @Test("A standalone server refuses to start when the volume with its logs is missing")
    func logVolume() throws {
        var disk = SimulatedDisk()
        try alone(&disk, logs: "/logs")
        for path in disk.paths where path.hasPrefix("/logs/") { disk.lose(path) }
        let error = #expect(throws: StorageError.self) { try alone(&disk, logs: "/logs") }
        #expect(error?.code == .missing && error?.description.contains("Mount the volume") == true)
    }

    @Test("A member's data gets a new cluster id in a standalone server once its record is removed")
    func member() throws {
        var (recovery, target) = (History.recovery(SimulatedDisk()), ModelTarget())
        var store = try recovery.open(member: 1, into: &target).store
        try store.setAcceptedEpoch(1)
        try store.save(HistoryRecord(.settled(ClusterID(random: 7)), .ensemble))
        try store.setCurrentEpoch(1)
        try store.close()
        var disk = store.disk.afterCleanEnd()
        let path = History.versionFolder + "/" + FileName.history
        disk.lose(path)
        let found = try alone(&disk)
        #expect(found.history.record?.claim.settledID?.rawValue ?? 7 != 7 && found.recovered.warnings.count == 1)
    }

    @Test(
        "Recovery reports data as from a multi-voter ensemble only if its history record lists another server",
        arguments: [false, true])
    func ownLineOnly(hasMet: Bool) throws {
        var (recovery, target) = (History.recovery(SimulatedDisk()), ModelTarget())
        var store = try recovery.open(member: 1, into: &target).store
        try store.setAcceptedEpoch(1)
        try store.save(HistoryRecord(.settled(ClusterID(random: 7)), .ensemble, met: hasMet ? [2] : []))
        try store.setCurrentEpoch(1)
        (recovery, target) = (History.recovery(store.disk.afterCleanEnd()), ModelTarget())
        let found = try recovery.open(member: 1, into: &target).found
        #expect(found.hasOtherVoters == hasMet)
    }

    @Test("A truncation that fails on a full disk leaves no partial copy and loses no transaction")
    func cutOnFullDisk() throws {
        var (store, _, _) = try History.recover(try History.threeFiles())
        store.disk.capacity = store.disk.paths.compactMap { store.disk.contents(of: $0)?.count }.reduce(100, +)
        #expect(#expect(throws: StorageError.self) { try store.truncate(to: Zxid(rawValue: 17)) }?.code == .full)
        var disk = store.disk.afterCleanEnd()
        disk.capacity = nil
        #expect(!disk.paths.contains { $0.hasPrefix(Self.replaced) })
        #expect(try History.recover(disk).recovered.lastZxid.rawValue == 30)
    }

    @Test("Truncated transactions are kept as a log file that can be replayed, for the last sixteen truncations")
    func cuts() throws {
        var (store, _, _) = try History.recover(try History.threeFiles())
        for _ in 1...18 {
            #expect(try store.truncate(to: Zxid(rawValue: 17)))
            var target = ModelTarget()
            _ = try store.recover(into: &target)
            _ = try store.append(History.batch(18...22))
            try store.rollLog()
            _ = try store.append(History.batch(23...25))
        }
        #expect(try store.truncate(to: Zxid(rawValue: 17)))
        var disk = store.disk.afterCrash(.nothing, seed: 0)
        #expect(
            Set(disk.paths.filter { $0.hasPrefix(Self.replaced) })
                == Set((4...19).map { Self.replaced + "cut-\($0).log" }))
        disk.put(try #require(disk.contents(of: Self.replaced + "cut-19.log")), at: History.log(18))
        #expect(try History.recover(disk).recovered.lastZxid.rawValue == 25)
    }

    @Test(
        "No crash leaves the epochs of a diverged history beside the snapshot that replaces it",
        arguments: [PreservedHistory.everything, .epochs(behind: .zero)])
    func divergedEpochs(_ keeping: PreservedHistory) throws {
        var (store, _, _) = try History.recover(try History.threeFiles())
        var record = HistoryRecord(.unnamed, .ensemble)
        record.trail.begin(1, tag: 7, behind: .zero)
        try store.save(record)
        let path = History.versionFolder + "/" + FileName.history
        let diverged = try #require(store.disk.contents(of: path))
        let zxid = Zxid(rawValue: 40)
        try store.beginSnapshot(zxid: zxid)
        try store.writeSnapshot(History.snapshotBody(through: zxid))
        store.disk.capturesCrashes = true
        try store.installSnapshot(digest: nil, keeping: keeping)
        let replaced = (store.disk.captures + [store.disk]).enumerated()
            .flatMap { index, moment in Survival.allCases.map { moment.afterCrash($0, seed: UInt64(index)) } }
            .filter { $0.contents(of: History.versionFolder + "/" + FileName.snapshot(zxid)) != nil }
        #expect(!replaced.isEmpty && replaced.allSatisfy { $0.contents(of: path) != diverged })
    }

    @Test("A snapshot that replaces all files keeps them in a usable copy, and no crash on the way loses one")
    func everything() throws {
        var (store, _, _) = try History.recover(try History.threeFiles())
        let names = store.disk.paths.compactMap { $0.split(separator: "/").last.map(String.init) }
            .filter { $0.hasPrefix("log.") || $0.hasPrefix("snapshot.") }
        let zxid = Zxid(rawValue: 10)
        try store.beginSnapshot(zxid: zxid)
        try store.writeSnapshot(History.snapshotBody(through: zxid))
        store.disk.capturesCrashes = true
        try store.installSnapshot(digest: nil, keeping: .everything)
        for (index, moment) in store.disk.captures.enumerated() {
            for survival in Survival.allCases {
                let disk = moment.afterCrash(survival, seed: UInt64(index))
                #expect(names.allSatisfy { name in disk.paths.contains { $0.hasSuffix("/" + name) } })
                guard let last = try? History.recover(disk).recovered.lastZxid.rawValue else { continue }
                #expect(last == 10 || last == 30)
            }
        }
        var kept = SimulatedDisk()
        for name in names {
            kept.put(
                try #require(store.disk.contents(of: Self.replaced + "1/" + name)),
                at: History.versionFolder + "/" + name)
        }
        #expect(try History.recover(kept).recovered.lastZxid.rawValue == 30)
        #expect(try History.recover(store.disk.afterCrash(.nothing, seed: 0)).recovered.lastZxid == zxid)
    }

    @Test(
        "An interrupted give-up of the data resumes in the same folder, and a later give-up uses a new folder",
        arguments: [History.folder, "/logs"])
    func interruptedGiveUp(logs: String) throws {
        func carryOut(on disk: SimulatedDisk) throws -> SimulatedDisk {
            var files = StoppedDirectory(disk: disk, dataDirectory: History.folder, logDirectory: logs)
            _ = try files.prepare()
            if try !files.pendingDecisions().isEmpty { try files.setAside(awaitsHistory: false) { _ in } }
            return files.disk
        }
        var disk = SimulatedDisk()
        for number in 1...2 {
            try alone(&disk, logs: logs)
            disk.put([], at: History.folder + "/" + Decision.giveUp.fileName)
            disk.capturesCrashes = true
            let finished = try carryOut(on: disk)
            #expect(finished.paths.contains(Self.replaced + "\(number)/snapshot.0") && finished.captures.count > 5)
            for moment in finished.captures {
                for survival in [Survival.nothing, .everything] {
                    let resumed = try carryOut(on: moment.afterCrash(survival, seed: 0))
                    #expect(Set(resumed.paths) == Set(finished.paths))
                }
            }
            disk = finished.afterCleanEnd()
        }
    }
}
