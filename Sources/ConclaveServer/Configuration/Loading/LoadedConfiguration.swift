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
