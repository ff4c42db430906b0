import ConclaveConsensus
import ConclaveCore
import ConclaveSystem

/// What a ``ConfigurationSource`` said at one moment.
package struct LoadedConfiguration: Sendable {
    package var configuration: ServerConfiguration
    /// The text of each key. Some are secrets.
    let values: [String: String]
    /// For the file `myid`, if there is none yet.
    private let newID: ServerID?

    package init(_ configuration: ServerConfiguration, values: [String: String] = [:], newID: ServerID? = nil) {
        (self.configuration, self.values, self.newID) = (configuration, values, newID)
    }

    /// A member that passed over the list in its data directory could serve beside the others, and give out the same locks.
    /// Blocks.
    package func checkStoredList() throws(ZooKeeperError) {
        guard !configuration.continuesAlone else { return }
        let files = ConfigurationFiles(inDataDirectory: configuration.dataDirectory)
        // The start says what is wrong with a folder that cannot be read.
        guard configuration.ensemble?.files != files, let stored = try? ConfigurationSource.list(in: files.main) else {
            return
        }
        if let own = configuration.ensemble?.configuration {
            if own.version >= stored.version || own.voters == stored.voters { return }
        } else if stored.members.count == 1 {
            return
        }
        throw Self.conflict(with: stored, in: files)
    }

    static func conflict(with stored: EnsembleConfiguration, in files: ConfigurationFiles) -> ZooKeeperError {
        let voters = stored.voters.map { "\($0)" }.joined(separator: ", ")
        let text = "this is the data of an ensemble with the voters \(voters), and the configuration says otherwise"
        return ZooKeeperError(
            .badConfiguration,
            message: "\(files.main): \(text); list them, or leave that ensemble with 'conclave data continue-alone'")
    }

    /// Writes `myid` if the id has come from the environment, so that a volume tells whose it is. Blocks.
    package func storeID() throws(ZooKeeperError) {
        guard let newID else { return }
        do throws(DiskError) {
            var disk = FileDisk(closesFolders: true)
            if configuration.createsDirectories { try disk.createDirectory(configuration.dataDirectory) }
            try ConfigurationFiles.publish(Array("\(newID)\n".utf8), to: configuration.idPath)
        } catch {
            throw ZooKeeperError(.storageFailure, path: error.path, message: error.message)
        }
    }
}
