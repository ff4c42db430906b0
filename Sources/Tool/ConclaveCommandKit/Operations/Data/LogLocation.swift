import ConclaveCore
import ConclaveStorage
import ConclaveSystem

/// Where the logs of a data directory are, if the user has named only that directory.
///
/// A server records the path of its `dataLogDir` among its snapshots. A copy of the directory has the same record,
/// which would lead to the logs of the original.
enum LogLocation {
    /// The logs are in the directory itself, or the server has recorded nothing.
    case inside
    /// The logs are at this path. If the record cannot tell the directory from a copy, the user must be warned.
    case recorded(String, warning: String?)
    /// The directory has no logs, and has been copied or moved. The text says what to do.
    case unknown(String)

    init(of directory: String) throws {
        var disk = FileDisk()
        guard let (logs, original, hasLogs) = try LiveDataReader.recordedDirectories(in: directory, on: disk) else {
            self = .inside
            return
        }
        // A recorded path that cannot be resolved does not lead to this directory.
        if let original, (try? disk.resolvingLinks(original)) == (try disk.resolvingLinks(directory)) {
            self = .recorded(logs, warning: nil)
        } else if original == nil, try disk.exists(logs) {
            let choice =
                hasLogs
                ? "\(directory), although its server kept them in \(logs)"
                : "\(logs), which belong to the original if \(directory) is a copy"
            let warning = "reading the logs in \(choice); to choose the logs, pass --log-dir"
            self = .recorded(hasLogs ? directory : logs, warning: warning.visible())
        } else if hasLogs {
            self = .inside
        } else {
            let owner = original.map { "the server in \($0)" } ?? "the server"
            let request = "name the logs that belong to this directory with --log-dir"
            self = .unknown("no log is here, and \(owner) kept its logs in \(logs); \(request)".visible())
        }
    }
}
