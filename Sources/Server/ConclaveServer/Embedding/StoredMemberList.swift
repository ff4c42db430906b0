import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveSystem

/// The member list that an embedded server records in its data directory.
///
/// An application passes the list anew at every start. If a rollout could change it, the old and the new list could
/// each have a majority, and both sides would grant the same locks. All methods block on file I/O.
package struct StoredMemberList {
    private let directory: String
    private let files: ConfigurationFiles

    package init(inDataDirectory directory: String) {
        self.directory = directory
        files = ConfigurationFiles(inDataDirectory: directory)
    }

    /// Whether a member has been started in this directory before.
    package var exists: Bool {
        var disk = FileDisk()
        do {
            return try disk.exists(files.main)
        } catch {
            // A failing disk is no sign of a new directory, unlike a missing permission.
            return error.reason != .notPermitted
        }
    }

    /// Whether the server in this directory has ever led or followed, even if its data has since been set aside.
    package var hasJoinedEnsemble: Bool {
        do {
            let epoch = try ConfigurationFiles.read(PathText.join(dataFolder, FileName.currentEpoch))
            if let epoch, epoch != Array("0".utf8) { return true }
            var stopped = StoppedDirectory(disk: FileDisk(), dataDirectory: directory, logDirectory: directory)
            return try stopped.history().mark.hasJoined
        } catch {
            // An unreadable epoch may belong to a history, so keep protecting it.
            return true
        }
    }

    /// Whether a member's data has been taken out of this directory, as the move to dedicated servers does.
    ///
    /// The folder of the data is created before the list is stored, and no server removes it. A lost volume takes the
    /// list with it.
    package var isDataMoved: Bool {
        var disk = FileDisk()
        do {
            guard try disk.exists(files.main) else { return false }
            return try !disk.exists(dataFolder) || disk.list(dataFolder).isEmpty && hasJoinedEnsemble
        } catch {
            // A server cannot start in a directory that cannot be read, and it reports the reason itself.
            return false
        }
    }

    private var dataFolder: String { PathText.join(directory, FileName.versionDirectory) }

    private var moveRefusal: ZooKeeperError {
        ZooKeeperError(
            .badConfiguration,
            message: "this member's data is gone from \(dataFolder), as after a move to dedicated servers, and a "
                + "second ensemble would grant the same locks. To go back, stop the dedicated servers and move each "
                + "one's \(FileName.versionDirectory) into a member's data directory. If the data was lost instead, "
                + "empty \(directory). See docs/library/Embedding.md#move-to-dedicated-servers")
    }

    /// The error for a replica whose members, or whose own membership, differ from the stored list.
    package var changeRefusal: ZooKeeperError {
        ZooKeeperError(
            .badConfiguration,
            message: "this replica is one of the members in \(files.main), and a rolling restart cannot change them "
                + "safely; pass the previous list and role, or see docs/library/Embedding.md#change-the-members")
    }

    /// Records the configured list. Throws if the server has already joined an ensemble that has other members, or if
    /// its data has been moved away.
    func checkAndStore(_ configuration: ServerConfiguration) throws(ZooKeeperError) {
        guard !isDataMoved else { throw moveRefusal }
        guard let list = configuration.ensemble?.configuration else { return }
        if !exists { try createFolders(configuration) }
        let stored: EnsembleConfiguration?
        do throws(ZooKeeperError) {
            stored = try ConfigurationSource.list(in: files.main)
        } catch {
            throw ZooKeeperError(.storageFailure, message: error.message)
        }
        guard stored?.members != list.members else { return }
        guard stored == nil || !hasJoinedEnsemble else { throw changeRefusal }
        try files.activate(list, clients: .kept)
    }

    /// Creates the folder of the data durably, so that ``isDataMoved`` is false after a first start that fails.
    private func createFolders(_ configuration: ServerConfiguration) throws(ZooKeeperError) {
        var disk = FileDisk(createsPrivateFolders: true)
        do {
            if configuration.createsDirectories { try disk.createDirectory(directory) }
            guard try disk.exists(directory) else { return }
            var volume = Volume(disk: disk)
            try volume.createDurableDirectory(dataFolder)
        } catch let error as DiskError {
            throw ZooKeeperError(.storageFailure, path: error.path, message: error.message)
        } catch {
            throw ZooKeeperError(.storageFailure, path: directory, message: "\(error)")
        }
    }
}
