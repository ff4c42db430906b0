import ConclaveAdmin
import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStartup
import ConclaveStorage
import ConclaveSystem
import ConclaveTree

/// A data directory that has been recovered, with the loaded tree and the open store.
struct OpenedData {
    let store: Store<FileDisk>
    let tree: DataTree
    let found: MemberData
    /// The newest transactions, for servers that catch up.
    let recent: [Proposal]
    /// Measurements of the recovery, such as its duration and the number of replayed transactions.
    let statistics: StorageStatistics

    var recovered: Recovered { found.recovered }

    /// Creates and locks the configured directories. Blocks on file I/O.
    ///
    /// - Throws: `.storageFailure` if the directories are in use or cannot be written.
    static func lock(_ configuration: ServerConfiguration, isTemporary: Bool) throws(ZooKeeperError) -> [DirectoryLock]
    {
        var disk = FileDisk(isTemporary: isTemporary, createsPrivateFolders: true)
        do {
            return try Set([configuration.dataDirectory, configuration.logDirectory]).sorted().map { directory in
                if !configuration.createsDirectories, try !disk.exists(directory) {
                    throw DiskError(
                        .notFound, path: directory, message: "does not exist, and datadir.autocreate is off")
                }
                try disk.createDirectory(directory)
                return try DirectoryLock(directory)
            }
        } catch let error as DiskError {
            throw ZooKeeperError(.storageFailure, path: error.path, message: error.message)
        } catch {
            throw ZooKeeperError(.storageFailure, path: configuration.dataDirectory, message: "\(error)")
        }
    }

    /// Recovers the data of the locked directories. Blocks on file I/O.
    ///
    /// - Parameter warnings: receives what the operator must be told, also if the data is refused.
    /// - Throws: `.storageFailure` if the directories cannot be written, or hold unusable data.
    static func open(
        _ configuration: ServerConfiguration, treeOptions: TreeOptions, seed: UInt64, isTemporary: Bool,
        warnings: inout [String]
    ) throws(ZooKeeperError) -> OpenedData {
        let start = SystemClock.now()
        // Skip preallocation on a nearly full disk, so that the log keeps working while single transactions still fit.
        let disk = FileDisk(reservesOnlyWithRoom: true, isTemporary: isTemporary, createsPrivateFolders: true)
        let files = StoppedDirectory(
            disk: disk, dataDirectory: configuration.dataDirectory, logDirectory: configuration.logDirectory,
            options: configuration.storageOptions(seed: seed))
        let recentLimit = configuration.ensemble?.consensus.commitLogLimit ?? (0, 0)
        var opener = DataOpener(
            plan(configuration, isTemporary: isTemporary), files,
            loader: TreeLoader(options: treeOptions, keepingRecent: recentLimit), seed: seed)
        do throws(StorageError) {
            defer { warnings += opener.warnings }
            var opened = try opener.open()
            warnings += Set([configuration.dataDirectory, configuration.logDirectory]).sorted().compactMap(exposure)
            var statistics = StorageStatistics()
            statistics.loads.record(from: start, to: SystemClock.now())
            statistics.replayed.record(milliseconds: Int64(opened.found.recovered.replayed))
            statistics.digestMismatches = opened.loader.digestMismatches.count
            let recent = opened.loader.takeRecent()
            return OpenedData(
                store: opened.store, tree: opened.tree, found: opened.found, recent: recent, statistics: statistics)
        } catch {
            throw ZooKeeperError(
                .storageFailure, path: error.file ?? configuration.dataDirectory, message: error.description)
        }
    }

    private static func plan(_ configuration: ServerConfiguration, isTemporary: Bool) -> StartPlan {
        let member = configuration.ensemble.flatMap { ensemble in
            ensemble.myID.map { StartPlan.Member($0, of: ensemble.configuration, pending: ensemble.pending) }
        }
        let lists = ConfigurationFiles(inDataDirectory: configuration.dataDirectory)
        var plan = StartPlan(member: member, at: SystemClock.wallTime())
        (plan.storedLists, plan.createsDatabase) = ([lists.next, lists.main], configuration.createsDatabase)
        plan.isTemporary = isTemporary
        return plan
    }

    /// A warning if other users can read snapshots or logs.
    private static func exposure(of directory: String) -> String? {
        var disk = FileDisk()
        let folder = directory + "/" + FileName.versionDirectory
        // Recovery has just listed this folder, so an error is unlikely and only suppresses the warning.
        guard disk.isOpenToOthers(folder), let names = try? disk.list(folder),
            names.isEmpty || names.contains(where: { PrivateFile.stamp(folder + "/" + $0)?.isPublic == true })
        else { return nil }
        return
            "every user of this machine may read the data in \(directory), whatever the ACLs say; restrict it with chmod o-rx"
    }
}

extension ServerConfiguration {
    /// Whether the operator has decided that this server leaves its ensemble, so that its stored server list is
    /// ignored.
    var continuesAlone: Bool {
        var disk = FileDisk()
        // Ignore errors here, because startup reports an unreadable data directory.
        return (try? disk.exists(PathText.join(dataDirectory, Decision.continueAlone.fileName))) == true
    }

    /// Says how to make room on a volume that has run full. Blocks on file I/O.
    var adviceOnFullDisk: String {
        var disk = FileDisk()
        // If the folder cannot be listed, the advice does not rely on a purge.
        let names = (try? disk.list(PathText.join(dataDirectory, FileName.versionDirectory))) ?? []
        return storageRules.adviceOnSpace(snapshots: names.count { FileName.snapshot($0) != nil })
    }

    var storageRules: StorageRules {
        var rules = StorageRules()
        rules.batchLimit = maximumBatchSize
        rules.purgeMilliseconds = Int64(purgeIntervalSeconds) * 1_000
        rules.purgesAfterSnapshots = purgesAfterSnapshots
        rules.snapshotsInProportion = snapshotsInProportion
        rules.retainedSnapshots = retainedSnapshots
        rules.replayLimit = snapshotEvery / 10
        return rules
    }

    func storageOptions(seed: UInt64) -> StorageOptions {
        var options = StorageOptions()
        options.snapshotEvery = snapshotEvery
        options.snapshotEveryBytes = snapshotEveryBytes ?? 0
        options.seed = seed
        options.preallocateBytes = Int(preallocateBytes)
        options.zeroedBytes = 256 << 10
        // There is no size limit by default, because cleanup jobs that keep the newest few logs assume one log for each
        // snapshot.
        options.logSizeLimitBytes = logSizeLimitBytes
        options.forceSync = forceSync
        options.retainSnapshots = retainedSnapshots
        options.trustEmptySnapshot = trustsMissingSnapshot
        // A standalone server cannot fetch data from another server, so it always creates a database, as Apache's does.
        options.autoCreate = createsDatabase || ensemble == nil
        options.writesDigest = digestEnabled
        options.absoluteDataDirectory = FileDisk.absolute(dataDirectory)
        options.absoluteLogDirectory = FileDisk.absolute(logDirectory)
        return options
    }
}
