import ConclaveConsensus
import ConclaveCore
import ConclaveStartup
import ConclaveStorage
import ConclaveSystem
import ConclaveWire

/// The member list that an embedded server records in its data directory.
///
/// An application passes its members anew at every start. If a restart could change the list, the old and the new list
/// could each have a majority, so the stored list rules until the ensemble commits another. All methods block on file
/// I/O.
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
            var stopped = StoppedDirectory(disk: FileDisk(), dataDirectory: directory, logDirectory: directory)
            return try stopped.hasJoined()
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
            // The data that a removed member has set aside may be deleted.
            var store = store(logDirectory: directory)
            guard try disk.exists(files.main), try store.read()?.hasLeft != true else { return false }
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
                + "empty \(directory). See docs/library/Embedding.md#move-to-dedicated-servers"
        )
    }

    /// Throws if the data has been moved away, so that no server may start here.
    package func checkNotMoved() throws(ZooKeeperError) { if isDataMoved { throw moveRefusal } }

    /// Decides how the replica starts, and stores that; see `RosterStore`.
    ///
    /// - Parameters:
    ///   - createsDirectory: whether a missing data directory is created.
    ///   - servedList: the list of the servers that serve at the members' addresses. If it is the stored one, missing
    ///     data was lost and not moved.
    /// - Returns: the server to run with its roster, or `nil` if the replica is a client; and where the data of a
    ///   server that has left the ensemble was put, if that has just happened.
    /// - Throws: `.badConfiguration` if the directory belongs to another member or its data has been moved away, or
    ///   if its new ports overlap its old ones; and `.storageFailure`.
    package func start(_ desired: DesiredMembers, logDirectory: String, createsDirectory: Bool, servedList: String?)
        throws(ZooKeeperError)
        -> (server: (EnsembleMember, MemberRoster)?, setAsideIn: String?)
    {
        var store = store(logDirectory: logDirectory)
        // A roster that cannot be read is reported below.
        if servedList == nil || servedList != (try? store.read())?.list.text { try checkNotMoved() }
        if !exists { try createFolders(createsDirectory: createsDirectory) }
        let start: MemberRoster.Start
        do {
            let lock = try DirectoryLock(directory)
            defer { withExtendedLifetime(lock) {} }
            start = try store.start(desired)
        } catch {
            throw ZooKeeperError(.storageFailure, path: directory, message: "\(error)")
        }
        switch start {
        case .client: return (nil, store.setAsideIn)
        case .server(let server, let roster):
            try checkPorts(of: server, in: roster.list)
            return ((server, roster), store.setAsideIn)
        case .refused(let owner):
            let whose = owner.map { "the member \($0), which is still listed" } ?? "one of the members in \(files.main)"
            throw ZooKeeperError(
                .badConfiguration,
                message: "\(directory) holds the data of \(whose); correct the role or the directory of this replica, "
                    + "or see docs/library/Embedding.md#change-the-members")
        }
    }

    /// Throws if a member's new ports overlap its old ones, because it listens on both until the change is committed.
    private func checkPorts(of server: EnsembleMember, in list: EnsembleConfiguration) throws(ZooKeeperError) {
        guard let old = list.member(server.id)?.entry, (1...2).contains(abs(old.port - server.entry.port)) else {
            return
        }
        throw ZooKeeperError(
            .badConfiguration,
            message: "the member \(old) cannot become \(server.entry), because each entry uses three ports and these "
                + "overlap; choose a port that differs by at least 3")
    }

    /// Stores the roster of a running server.
    func save(_ roster: MemberRoster) throws(ZooKeeperError) {
        var store = store(logDirectory: directory)
        do { try store.save(roster) } catch {
            throw ZooKeeperError(.storageFailure, path: error.file, message: error.description)
        }
    }

    private func store(logDirectory: String) -> RosterStore<FileDisk> {
        RosterStore(disk: FileDisk(createsPrivateFolders: true), dataDirectory: directory, logDirectory: logDirectory)
    }

    /// Creates the folder of the data durably, so that ``isDataMoved`` is false after a first start that fails.
    private func createFolders(createsDirectory: Bool) throws(ZooKeeperError) {
        var disk = FileDisk(createsPrivateFolders: true)
        do {
            if createsDirectory { try disk.createDirectory(directory) }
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
