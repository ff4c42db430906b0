import ConclaveCore

/// Decides which changes of the configuration a running server takes, and which need a restart.
package struct ConfigurationReload: Sendable {
    private typealias Copy = @Sendable (inout ServerConfiguration, ServerConfiguration) -> Void

    private static let reloadable: [String: Copy] = [
        "4lw.commands.whitelist": { $0.fourLetterWords = $1.fourLetterWords },
        "conclave.wordsFrom": { $0.security.restrictsWordsToLoopback = $1.security.restrictsWordsToLoopback },
        "maxClientCnxns": { $0.maximumConnectionsPerAddress = $1.maximumConnectionsPerAddress },
        "maxCnxns": { $0.maximumConnections = $1.maximumConnections },
        "fsync.warningthresholdms": { $0.slowSyncMilliseconds = $1.slowSyncMilliseconds },
    ]

    /// The raw value of each key as the running server uses it.
    private var values: [String: String]

    package init(_ started: LoadedConfiguration) { values = started.values }

    /// Compares a reloaded configuration with the current values, and records the changes that need no restart.
    ///
    /// - Returns: events for the log. They name keys but never values, which may be secret.
    package mutating func take(_ new: LoadedConfiguration) -> [ServerEvent] {
        // If a reconfiguration has rewritten the file, the lines that it changed are not reported as needing a restart.
        let wasRewritten = new.values["dynamicConfigFile"].map { $0 != values["dynamicConfigFile"] } ?? false
        let changed = Set(values.keys).union(new.values.keys).sorted().filter {
            values[$0] != new.values[$0] && !(wasRewritten && StaticFile.mayRewrite($0))
        }
        let taken = changed.filter { Self.reloadable[$0] != nil }
        for key in taken { values[key] = new.values[key] }
        let news = taken.isEmpty ? "" : "; now in force: " + taken.joined(separator: ", ")
        let waiting = changed.filter { Self.reloadable[$0] == nil }.joined(separator: ", ")
        return (waiting.isEmpty ? [] : [ServerEvent(.warning, "these changes need a restart: \(waiting)")])
            + [ServerEvent(.info, "configuration reloaded\(news)")]
    }

    static func apply(_ new: ServerConfiguration, to running: inout ServerConfiguration) {
        for copy in reloadable.values { copy(&running, new) }
    }
}
