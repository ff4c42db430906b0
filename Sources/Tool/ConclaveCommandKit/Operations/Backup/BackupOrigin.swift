import ConclaveCore
import ConclaveServer
import ConclaveStorage
import ConclaveSystem

/// The server that is being backed up: its files, and its client addresses if they are known.
package struct BackupOrigin {
    let files: LiveDataReader<BackupDisk>
    let remote: RemoteFiles?
    /// The server's plaintext client address, as `HOST:PORT`.
    package private(set) var plainAddress: String?
    /// The server's TLS client address, as `HOST:PORT`.
    package private(set) var secureAddress: String?
    /// What the user must be told about the choice of the logs.
    private(set) var warning: String?

    /// - Parameter path: a server's data directory or configuration file.
    package init(path: String, logDirectory: String?) throws {
        var disk = FileDisk()
        var (data, logs) = (path, logDirectory)
        guard try disk.exists(path) else {
            throw StorageError(
                .missing, file: path,
                "there is no such data directory or configuration file; an admin port is named as http://HOST:PORT or "
                    + "https://HOST:PORT")
        }
        do throws(DiskError) { _ = try disk.list(path) } catch {
            guard case .other = error.reason else { throw error }
            let configuration = try ServerConfiguration.load(file: path).configuration
            (data, logs) = (configuration.dataDirectory, logs ?? configuration.logDirectory)
            if configuration.hasPlainPort {
                plainAddress = Self.address(configuration.clientAddress, configuration.clientPort)
            }
            secureAddress = configuration.secureEndpoint.flatMap { Self.address($0.host, $0.port) }
        }
        if logs == nil {
            switch try LogLocation(of: data) {
            case .inside: break
            case .recorded(let path, let doubt): (logs, warning) = (path, doubt)
            case .unknown(let reason): throw StorageError(.layout, file: data, reason)
            }
        }
        var files = LiveDataReader(dataDirectory: data, logDirectory: logs ?? data, disk: BackupDisk())
        try files.open()
        // Refuse a directory without logs, because a backup of only its snapshots would wrongly appear up to date.
        guard logs != nil || files.hasLogs || files.synced != nil else {
            throw StorageError(
                .layout, file: files.path, "no log is here; name the server's configuration file, or --log-dir")
        }
        (self.files, remote) = (files, nil)
    }

    package init(_ remote: RemoteFiles) throws(StorageError) {
        let (data, logs) = remote.directories
        var files = LiveDataReader(dataDirectory: data, logDirectory: logs, disk: BackupDisk(reading: remote))
        try files.open()
        (self.files, self.remote) = (files, remote)
        plainAddress = Self.address(remote.address.host, remote.ports.plain)
        secureAddress = Self.address(remote.address.host, remote.ports.secure)
    }

    package var isRemote: Bool { remote != nil }
    /// Whether the files come over HTTPS.
    package var isSecure: Bool { remote?.address.isSecure == true }

    private static func address(_ host: String, _ port: Int?) -> String? {
        guard let port, (1...65_535).contains(port) else { return nil }
        return HostText.joined(["0.0.0.0": "127.0.0.1", "::": "::1"][host] ?? host, port)
    }
}
