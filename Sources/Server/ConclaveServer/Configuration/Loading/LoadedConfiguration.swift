import ConclaveConsensus
import ConclaveCore
import ConclaveSystem

/// The result of loading a ``ConfigurationSource`` once.
package struct LoadedConfiguration: Sendable {
    package var configuration: ServerConfiguration
    /// The raw value of each key. Some values are secrets and must not be logged.
    let values: [String: String]
    /// The id to write to `myid`, or `nil` if nothing needs to be written.
    private let newID: ServerID?

    package init(_ configuration: ServerConfiguration, values: [String: String] = [:], newID: ServerID? = nil) {
        (self.configuration, self.values, self.newID) = (configuration, values, newID)
    }

    /// Throws if the configuration contradicts the server list stored in the data directory. A member that ignored that
    /// list could serve separately from its ensemble and grant the same locks. Blocks on file I/O.
    package func checkStoredList() throws(ZooKeeperError) {
        guard !configuration.continuesAlone else { return }
        let files = ConfigurationFiles(inDataDirectory: configuration.dataDirectory)
        // Ignore read errors here, because startup reports an unreadable data directory.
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

    /// Writes `myid` if the id came from the environment, so that the volume records which server owns it. Blocks on
    /// file I/O.
    package func storeID() throws(ZooKeeperError) {
        guard let newID else { return }
        do throws(DiskError) {
            var disk = FileDisk(createsPrivateFolders: true)
            if configuration.createsDirectories { try disk.createDirectory(configuration.dataDirectory) }
            try ConfigurationFiles.publish(Array("\(newID)\n".utf8), to: configuration.idPath)
        } catch {
            throw ZooKeeperError(.storageFailure, path: error.path, message: error.message)
        }
    }
}
