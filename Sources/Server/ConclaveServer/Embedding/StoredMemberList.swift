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

    /// Whether the server in this directory has ever led or followed.
    package var hasJoinedEnsemble: Bool {
        do {
            let path = PathText.join(PathText.join(directory, FileName.versionDirectory), FileName.currentEpoch)
            return try ConfigurationFiles.read(path).map { $0 != Array("0".utf8) } ?? false
        } catch {
            // An unreadable epoch may belong to a history, so keep protecting it.
            return true
        }
    }

    /// The error for a replica whose members, or whose own membership, differ from the stored list.
    package var changeRefusal: ZooKeeperError {
        ZooKeeperError(
            .badConfiguration,
            message: "this replica is one of the members in \(files.main), and a rolling restart cannot change them "
                + "safely; pass the previous list and role, or see docs/library/Embedding.md#change-the-members")
    }

    /// Records the configured list, or throws if the server has already joined an ensemble that has other members.
    func checkAndStore(_ configuration: ServerConfiguration) throws(ZooKeeperError) {
        guard let list = configuration.ensemble?.configuration else { return }
        do throws(DiskError) {
            var disk = FileDisk(createsPrivateFolders: true)
            if configuration.createsDirectories { try disk.createDirectory(directory) }
        } catch {
            throw ZooKeeperError(.storageFailure, path: error.path, message: error.message)
        }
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
}
