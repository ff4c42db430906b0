import ConclaveStorage

/// What this module needs of a running server's configuration.
package struct AdminConfiguration: Sendable {
    package var http = HTTPSettings()
    /// The four-letter words that are enabled.
    package var words: Set<String> = []
    /// The host names that browsers may use for this server, in addition to `localhost` and numeric addresses.
    package var hostNames: [String] = []
    /// The plaintext and TLS client ports. Each is `nil` if the server does not listen on it.
    package var port: Int?
    package var securePort: Int?
    package var listenBacklog: Int?
    package var maximumConnectionsPerAddress = 0
    package var tickTimeMilliseconds = 0
    package var sessionTimeoutMilliseconds = 0...0
    /// How many file descriptors HTTP connections must leave free.
    package var reservedDescriptors = 0
    /// When no more than `descriptors` are free, each HTTP port keeps at most `connections` open.
    package var scarcity = (descriptors: 0, connections: 0)
    /// Describes the resource that is lacking for a snapshot of the given size in bytes, or returns `nil` if the
    /// snapshot can be written. Performs blocking I/O.
    package var snapshotShortage: @Sendable (Int64) -> String? = { _ in nil }
    package let snapshotFolder: String
    let logFolder: String

    package init(dataDirectory: String, logDirectory: String) {
        snapshotFolder = dataDirectory + "/" + FileName.versionDirectory
        logFolder = logDirectory + "/" + FileName.versionDirectory
    }
}
