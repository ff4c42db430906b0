import ConclaveConsensus
import ConclaveCore
import ConclaveSystem

/// The files that define an ensemble's membership. The server rewrites them after a reconfiguration.
///
/// ```
/// zoo.cfg                        the main file; after a reconfiguration it names the current dynamic file
/// zoo.cfg.dynamic.100000000      the list of servers of one version
/// zoo.cfg.dynamic.next           a change that was proposed and is not known to be committed
/// zoo.cfg.bak                    the main file as it was when it still held the list itself
/// ```
///
/// A server that has no configuration file of its own uses `conclave.servers` in its data directory as the main file.
/// That file holds only the server list and its version.
///
/// All file operations block. Each file is replaced atomically, so after a crash it has its old or its new contents.
package struct ConfigurationFiles: Equatable, Sendable {
    /// The absolute path of the main file.
    package let main: String
    let holdsOnlyList: Bool

    /// - Parameter main: a path, relative to the working directory if it does not begin with a slash.
    package init(main: String) { (self.main, holdsOnlyList) = (FileDisk.absolute(main), false) }

    init(inDataDirectory folder: String) {
        (main, holdsOnlyList) = (FileDisk.absolute(folder + "/conclave.servers"), true)
    }

    package var next: String { main + ".dynamic.next" }

    package func dynamic(version: Int64) -> String {
        main + ".dynamic." + String(UInt64(bitPattern: version), radix: 16)
    }

    // MARK: Changes

    /// Stores a proposed reconfiguration, so that it survives a restart.
    ///
    /// - Throws: `.storageFailure`.
    package func write(pending: EnsembleConfiguration) throws(ZooKeeperError) {
        do throws(DiskError) {
            try Self.publish(Self.content(of: pending, withVersion: true), to: next)
        } catch { throw Self.failed(error) }
    }

    /// Stores a committed configuration for the next start, and removes the proposal that it supersedes.
    ///
    /// - Throws: `.storageFailure`. The files still hold a valid configuration then.
    func activate(_ configuration: EnsembleConfiguration, clients: StaticFile.ClientLines) throws(ZooKeeperError) {
        do throws(DiskError) {
            var disk = FileDisk()
            if holdsOnlyList {
                try Self.publish(Self.content(of: configuration, withVersion: true), to: main)
            } else {
                try rewrite(naming: configuration, clients)
            }
            if let pending = try Self.read(next), Self.version(in: pending) <= configuration.version {
                try disk.remove(next)
                try disk.synchronizeDirectory(Self.parent(of: next))
            }
        } catch { throw Self.failed(error) }
    }

    private func rewrite(naming configuration: EnsembleConfiguration, _ clients: StaticFile.ClientLines)
        throws(DiskError)
    {
        // Write the server list first, so that the main file never refers to a missing file.
        let list = dynamic(version: configuration.version)
        try Self.publish(Self.content(of: configuration, withVersion: false), to: list)
        let path = try FileDisk().resolvingLinks(main)
        guard let bytes = try Self.read(path) else {
            throw DiskError(.notFound, path: path, message: "the configuration file is gone")
        }
        let file: StaticFile
        do throws(Properties.SyntaxError) {
            file = try StaticFile(bytes)
        } catch {
            throw DiskError(.other(errno: 0), path: path, message: "line \(error.line): \(error.message)")
        }
        if file.holdsList { try Self.publish(bytes, to: main + ".bak", permissionsOf: path) }
        let changed = file.naming(dynamicFile: list, clients)
        if changed != bytes { try Self.publish(changed, to: path, permissionsOf: path) }
    }

    /// Formats a server list as Apache's server does: lines sorted as text, with no final newline.
    private static func content(of configuration: EnsembleConfiguration, withVersion: Bool) -> [UInt8] {
        let text = withVersion ? configuration.text : configuration.textWithoutVersion
        return Array(text.split(separator: "\n").sorted().joined(separator: "\n").utf8)
    }

    /// Returns the version stored in a server list, or `Int64.min` if the list cannot be parsed.
    private static func version(in bytes: [UInt8]) -> Int64 {
        let text = String(decoding: bytes, as: UTF8.self)
        return (try? EnsembleConfiguration(text: text))?.version ?? .min
    }

    // MARK: Reading and writing

    /// The maximum size of a configuration file, in bytes.
    package static let sizeLimit = 1 << 20

    /// Returns the contents of a file of at most `sizeLimit` bytes, or `nil` if it does not exist.
    static func read(_ path: String) throws(DiskError) -> [UInt8]? {
        var disk = FileDisk()
        guard try disk.exists(path) else { return nil }
        let file = try disk.open(path)
        defer { disk.close(file) }
        var bytes: [UInt8] = []
        while try disk.read(file, at: Int64(bytes.count), count: 65_536, into: &bytes) > 0 {
            guard bytes.count <= sizeLimit else {
                throw DiskError(
                    .other(errno: 0), path: path,
                    message: "more than \(sizeLimit) bytes, which is too large for a configuration")
            }
        }
        return bytes
    }

    /// Atomically replaces a file: writes and syncs a temporary file, renames it, and syncs the folder.
    static func publish(
        _ bytes: [UInt8], to path: String, permissionsOf original: String? = nil
    ) throws(DiskError) {
        var disk = FileDisk()
        let temporary = path + ".tmp"
        if try disk.exists(temporary) { try disk.remove(temporary) }
        let file = try disk.create(temporary)
        do throws(DiskError) {
            // Set the permissions before writing, because the file can hold the digest of the super user's password.
            if let original { try disk.copyPermissions(of: original, to: temporary) }
            try disk.write(file, bytes.span, at: 0)
            try disk.synchronize(file)
        } catch {
            disk.close(file)
            throw error
        }
        disk.close(file)
        try disk.rename(temporary, to: path)
        try disk.synchronizeDirectory(parent(of: path))
    }

    private static func parent(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/") else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    private static func failed(_ error: DiskError) -> ZooKeeperError {
        ZooKeeperError(.storageFailure, path: error.path, message: error.message)
    }
}
