import ConclaveArguments
import ConclaveCore
import ConclaveServer
import ConclaveStorage
import ConclaveSystem

/// `conclave data`: shows what a data directory holds, and records the operator's decisions about it.
package enum DataTool: ToolCommand {
    static let logDirectory = OptionSpecification(
        "--log-dir", value: "DIRECTORY", offers: .directories, help: "the server's dataLogDir, if it has one")
    static let whileRunning = OptionSpecification(
        "--while-running", help: "record a decision while the server runs, as in a container; then restart it")

    package static let specification = CommandSpecification(
        "data", summary: "inspect a data directory, and record recovery decisions", usage: "ACTION SERVER [OPTIONS]",
        actions: [
            .init("show", "SERVER", arguments: 1...1, help: "print the cluster id, the last zxid and its time"),
            .init(
                Decision.continueAlone.rawValue, "SERVER", arguments: 1...1,
                help: "continue with this member as the only server; its history replaces the ensemble's"),
            .init(
                Decision.giveUp.rawValue, "SERVER", arguments: 1...1,
                help: "set this copy aside; a member then fetches the data from the other servers"),
            .init(
                Decision.acceptLoss.rawValue, "SERVER", arguments: 1...1,
                help: "continue with this copy although it may lack acknowledged writes"),
            .init("cancel", "SERVER", arguments: 1...1, help: "withdraw the decisions that have not taken effect yet"),
        ],
        details: """
            SERVER is the server's data directory or its configuration file. Stop the server, make the decision, and \
            start the server: a decision takes effect once, at the next start. No decision deletes a snapshot or a log.

            Before you choose between servers, compare what 'conclave data show' prints for each of them.
            """,
        options: [logDirectory, whileRunning],
        statuses: [(ExitCode.failed, "the directory cannot be used, or its server is running")])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let (data, logs) = try directories(arguments, context)
        var files = LiveDataReader(dataDirectory: data, logDirectory: logs, disk: FileDisk())
        var decisions = PendingDecisions(dataDirectory: data, logDirectory: logs, disk: FileDisk())
        var rows = [["data directory", data.visible()]] + DataSummary.rows(&files, try decisions.history())
        if let decision = Decision(rawValue: arguments.action) {
            if !arguments.has(whileRunning) { try refuseRunningServer(in: data) }
            guard !Set(try decisions.all() + [decision]).isSuperset(of: [.giveUp, .continueAlone]) else {
                throw ToolFailure("give-up and continue-alone exclude each other; run 'conclave data cancel' first")
            }
            try decisions.record(decision)
        } else if arguments.action == "cancel" {
            for decision in Decision.allCases { try decisions.cancel(decision) }
        }
        let effects = try decisions.all().map { "\($0.rawValue): \(effect(of: $0))" }
        rows += (effects.isEmpty ? ["no decision is pending"] : effects).map { ["at the next start", $0] }
        for line in Columns.table(rows) { context.console.line(line) }
        return ExitCode.success
    }

    private static func effect(of decision: Decision) -> String {
        switch decision {
        case .continueAlone: "the server begins a new history; stop the other members and remove them from its list"
        case .giveUp: "the server moves its files to version-2/\(FileName.replaced) and starts empty"
        case .acceptLoss: "the server goes on with the intact part of its files"
        }
    }

    private static func directories(_ arguments: Arguments, _ context: ToolContext) throws -> (String, logs: String) {
        let path = arguments.positional[1]
        var disk = FileDisk()
        guard try disk.exists(path) else {
            throw ToolFailure("\(path.visible()): there is no such data directory or configuration file")
        }
        guard try !disk.exists(path + "/.") else {
            try checkDataDirectory(path)
            return (path, arguments.text(logDirectory) ?? path)
        }
        let source = ConfigurationSource(
            file: path, environment: context.environment, hostName: HostFacts.current.hostName)
        // Configuration warnings are discarded here, because the server reports them itself.
        var warnings: [String] = []
        let configuration = try source.load(warnings: &warnings).configuration
        return (configuration.dataDirectory, arguments.text(logDirectory) ?? configuration.logDirectory)
    }

    /// Throws unless `path` is a server's `dataDir`. The server would never find a decision in any other folder, such
    /// as its `dataLogDir`.
    private static func checkDataDirectory(_ path: String) throws {
        var disk = FileDisk()
        guard try !disk.exists(PathText.join(path, FileName.serverID)) else { return }
        let folder = PathText.join(path, FileName.versionDirectory)
        let names = try disk.exists(folder) ? disk.list(folder) : []
        guard
            names.contains(where: {
                FileName.snapshot($0) != nil || [FileName.history, FileName.currentEpoch].contains($0)
            })
        else {
            throw ToolFailure(
                "\(path.visible()) is not a server's dataDir: it has no myid and no snapshot; name the configuration file"
            )
        }
    }

    /// Throws if a server is running on the directory. A decision recorded now could take effect at an unplanned
    /// restart, months later.
    private static func refuseRunningServer(in directory: String) throws {
        var disk = FileDisk()
        // Do not create the lock file if it is missing. If root created it, the server's user could not open it.
        guard try disk.exists(PathText.join(directory, DirectoryLock.fileName)) else { return }
        do throws(DirectoryLock.Failure) { _ = try DirectoryLock(directory) } catch {
            guard case .inUse = error else { throw ToolFailure("\(error)") }
            throw ToolFailure(
                "a server is running on \(directory.visible()); stop it first, or pass \(whileRunning.name) and restart it"
            )
        }
    }
}
