import ConclaveAdmin
import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveSystem
import ConclaveTree

/// A data directory that has been locked and recovered, with the loaded tree and the open store.
struct OpenedData {
    let store: Store<FileDisk>
    let tree: DataTree
    let locks: [DirectoryLock]
    let found: MemberData
    /// The newest transactions, for servers that catch up.
    let recent: [Transaction]
    /// Measurements of the recovery, such as its duration and the number of replayed transactions.
    let statistics: StorageStatistics
    /// Warnings to log for the operator.
    let warnings: [String]

    var recovered: Recovered { found.recovered }

    /// Locks the configured directories and recovers their data. Blocks on file I/O.
    ///
    /// - Throws: `.storageFailure` if the directories are in use, cannot be written, or hold unusable data.
    static func open(
        _ configuration: ServerConfiguration, treeOptions: TreeOptions, seed: UInt64, isTemporary: Bool
    ) throws(ZooKeeperError) -> OpenedData {
        let start = SystemClock.now()
        // Skip preallocation on a nearly full disk, so that the log keeps working while single transactions still fit.
        var disk = FileDisk(reservesOnlyWithRoom: true, isTemporary: isTemporary, createsPrivateFolders: true)
        var locks: [DirectoryLock] = []
        do {
            for directory in Set([configuration.dataDirectory, configuration.logDirectory]).sorted() {
                if !configuration.createsDirectories, try !disk.exists(directory) {
                    throw DiskError(
                        .notFound, path: directory, message: "does not exist, and datadir.autocreate is off")
                }
                try disk.createDirectory(directory)
                locks.append(try DirectoryLock(directory))
            }
        } catch let error as DiskError {
            throw ZooKeeperError(.storageFailure, path: error.path, message: error.message)
        } catch {
            throw ZooKeeperError(.storageFailure, path: configuration.dataDirectory, message: "\(error)")
        }
        let recentLimit = configuration.ensemble.map { $0.consensus.commitLogCount + 1 } ?? 0
        var loader = TreeLoader(options: treeOptions, keepingRecent: recentLimit)
        var recovery = Recovery(
            disk: disk, dataDirectory: configuration.dataDirectory, logDirectory: configuration.logDirectory,
            options: configuration.storageOptions(seed: seed))
        do throws(StorageError) {
            var warnings = try carryOutDecisions(configuration, on: disk, seed: seed)
            var store: Store<FileDisk>
            var found: MemberData
            if let ensemble = configuration.ensemble, let id = ensemble.myID {
                let empty = loader
                (store, found) = try recovery.open(member: id.rawValue, into: &loader)
                if ensemble.configuration.voters.count > 1, configuration.createsDatabase,
                    isUnusedStandalone(found, loader.tree)
                {
                    recovery = try store.giveUpHistory()
                    loader = empty
                    (store, found) = try recovery.open(member: id.rawValue, into: &loader)
                }
                found.history.hadWrongDigest = !loader.digestMismatches.isEmpty
                if ensemble.configuration.voters == [id], ensemble.pending == nil {
                    try refuseDamage(found)
                    if !wasAgreedOn(ensemble.configuration, loader.tree) { try recovery.checkMayVoteAlone(with: found) }
                }
            } else {
                (store, found) = try recovery.openStandalone(into: &loader)
            }
            try refuse(loader.problems)
            warnings += found.recovered.warnings + loader.problems.map(\.description)
            warnings += Set([configuration.dataDirectory, configuration.logDirectory]).sorted().compactMap(exposure)
            warnings += loader.digestMismatches.map {
                "replaying \($0.zxid): digest mismatch: found \($0.found), the log says \($0.expected)"
            }
            var statistics = StorageStatistics()
            statistics.loads.record(from: start, to: SystemClock.now())
            statistics.replayed.record(milliseconds: Int64(found.recovered.replayed))
            statistics.digestMismatches = loader.digestMismatches.count
            return OpenedData(
                store: store, tree: loader.tree, locks: locks, found: found,
                recent: Array(loader.recent),
                statistics: statistics, warnings: warnings)
        } catch {
            throw ZooKeeperError(
                .storageFailure, path: error.file ?? configuration.dataDirectory, message: error.description)
        }
    }

    /// Carries out the operator's pending `conclave data` decisions, and returns warnings that describe what was done.
    private static func carryOutDecisions(_ configuration: ServerConfiguration, on disk: FileDisk, seed: UInt64)
        throws(StorageError) -> [String]
    {
        var decisions = PendingDecisions(
            dataDirectory: configuration.dataDirectory, logDirectory: configuration.logDirectory, disk: disk)
        let lists = ConfigurationFiles(inDataDirectory: configuration.dataDirectory)
        let ensemble = configuration.ensemble
        let voters = (ensemble?.configuration.voters ?? []) + (ensemble?.pending?.voters ?? [])
        return try decisions.carryOut(
            hasOtherVoters: voters.contains { $0 != ensemble?.myID }, storedLists: [lists.next, lists.main], seed: seed)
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

    /// Returns whether `list` matches the configuration that the ensemble committed. The version alone is not enough,
    /// because it stays the same when an operator edits the file.
    private static func wasAgreedOn(_ list: EnsembleConfiguration, _ tree: DataTree) -> Bool {
        guard list.version != 0, let node = tree.find("/zookeeper/config"),
            let agreed = try? EnsembleConfiguration(text: String(decoding: tree.data(of: node) ?? [], as: UTF8.self))
        else { return false }
        return agreed.version == list.version && agreed.voters == list.voters
    }

    /// Returns whether the server has only run standalone and never stored a user's node. Such data can be discarded.
    /// Otherwise servers that were each tried out alone would have conflicting histories and could not form an
    /// ensemble.
    private static func isUnusedStandalone(_ found: MemberData, _ tree: DataTree) -> Bool {
        let wasAlone = found.history.record.map { $0.deployment == .alone } ?? (tree.lastProcessed > .zero)
        guard wasAlone, found.soundness == .whole, found.epochs.current == 0, tree.lastProcessed.epoch == 0 else {
            return false
        }
        let fresh = DataTree(options: tree.options)
        guard let root = tree.find("/"), let freshRoot = fresh.find("/") else { return false }
        return tree.nodeCount == fresh.nodeCount && tree.stat(of: root) == fresh.stat(of: freshRoot)
    }

    /// Throws if the data is corrupt, because the only voter has no other server to recover from.
    private static func refuseDamage(_ found: MemberData) throws(StorageError) {
        guard case .damaged(let error, _) = found.soundness else { return }
        throw StorageError(
            error.code, file: error.file, offset: error.offset, error.finding,
            advice: "Restore a backup; or, to continue without the lost data, run: " + found.acceptLossCommand)
    }

    /// Throws for load problems that would lose data if the server continued.
    private static func refuse(_ problems: [LoadProblem]) throws(StorageError) {
        for problem in problems {
            switch problem {
            case .timeToLiveNodesWithoutExtendedTypes:
                throw StorageError(.unsupported, problem.description + "; start with extendedTypesEnabled=true")
            case .unknownACLKey, .missingBuiltInNode, .unplacedNodes, .digestMismatch: break
            }
        }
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
        return options
    }
}
