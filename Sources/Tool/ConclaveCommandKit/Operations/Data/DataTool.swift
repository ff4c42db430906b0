import ConclaveArguments
import ConclaveCore
import ConclaveServer
import ConclaveStartup
import ConclaveStorage
import ConclaveSystem

/// `conclave data`: shows what a data directory holds, and records the operator's decisions about it.
package enum DataTool: ToolCommand {
    static let logDirectory = OptionSpecification(
        "--log-dir", value: "DIRECTORY", offers: .directories, help: "the server's dataLogDir, if it has one")
    static let whileRunning = OptionSpecification(
        "--while-running", help: "record a decision while the server runs, as in a container; restart it within an hour"
    )

    static let dryRun = OptionSpecification(
        "--dry-run", short: "-n", help: "show what recover would do, and record nothing")
    /// How long a decision about a running server waits for the restart.
    private static let restartMilliseconds: Int64 = 3_600_000
    private static let recoverOptions = [NumberOptions.ids, NumberOptions.margin, NumberOptions.above, dryRun]

    package static let specification = CommandSpecification(
        "data", summary: "inspect a data directory, and record recovery decisions", usage: "ACTION SERVER [OPTIONS]",
        actions: [
            .init("show", "SERVER", arguments: 1...1, help: "print the cluster id, the last zxid and its time"),
            .init(
                Decision.recover.rawValue, "SERVER", arguments: 1...1,
                help: "this copy is right: go on with its intact data, which the other members fetch"),
            .init(
                Decision.continueAlone.rawValue, "SERVER", arguments: 1...1,
                help: "shrink the ensemble to this member; a repair does not need this action"),
            .init(
                Decision.giveUp.rawValue, "SERVER", arguments: 1...1,
                help: "this copy is wrong: set it aside, and fetch the data from the other members"),
            .init(
                Decision.acceptLoss.rawValue, "SERVER", arguments: 1...1,
                help: "no server has data left: let this one begin with an empty tree"),
            .init("cancel", "SERVER", arguments: 1...1, help: "withdraw the decisions that have not taken effect yet"),
        ],
        examples: """
            conclave data show /var/lib/conclave
            conclave data recover /var/lib/conclave --ids none
            """,
        details: """
            After two of three servers have lost their volumes, stop the third and run the recover action there. Then \
            start all three with their usual configuration.

            SERVER is the server's data directory or its configuration file. Stop the server, make the decision, and \
            start the server: a decision takes effect once, at the next start that succeeds, and only for the history \
            for which it was made. No decision deletes a snapshot or a log, and new fencing tokens exceed the old ones.

            Before you choose between servers, compare what 'conclave data show' prints for each of them. The options \
            --ids, --margin, --above and --dry-run belong to recover, and mean what they mean for 'conclave restore'.
            """,
        options: [logDirectory, whileRunning] + recoverOptions,
        statuses: [(ExitCode.failed, "the directory cannot be used, or its server is running")])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let decision = Decision(rawValue: arguments.action)
        if decision != .recover, let option = recoverOptions.first(where: arguments.has) {
            throw UsageError("\(option.name) belongs to 'conclave data recover'")
        }
        let numbers = try NumberOptions(arguments, isDry: arguments.has(dryRun))
        let ((data, logs, missingLogs), now) = (try directories(arguments, context), SystemClock.wallTime())
        if decision == .recover, let missingLogs { throw ToolFailure("\(data.visible()): \(missingLogs)") }
        var files = LiveDataReader(dataDirectory: data, logDirectory: logs, disk: FileDisk())
        var decisions = PendingDecisions(dataDirectory: data, disk: FileDisk())
        var rows = [["data directory", data.visible()]] + (logs == data ? [] : [["log directory", logs.visible()]])
        rows += DataSummary.rows(&files, try decisions.history(), missingLogs: missingLogs)
        if let decision {
            if !arguments.has(whileRunning), !arguments.has(dryRun) { try refuseRunningServer(in: data, logs) }
            var terms = DecisionTerms()
            (terms.idPaths, terms.margin, terms.above) = (numbers.idPaths, numbers.margin, numbers.above)
            if arguments.has(whileRunning) {
                terms.deadline = WallTime(milliseconds: now.milliseconds + restartMilliseconds)
            }
            let earlier = try decisions.all().first { $0.decision == decision && $0.objection(at: now) == nil }
            if let earlier = earlier?.terms { terms.include(earlier) }
            if decision == .recover { rows += try preview(&terms, numbers, data, logs) }
            var stopped = StoppedDirectory(disk: FileDisk(), dataDirectory: data, logDirectory: logs)
            if decision == .acceptLoss, let objection = try stopped.objectionToAcceptingLoss() { throw objection }
            if decision == .continueAlone, rows.contains(where: DataSummary.reportsDamage) {
                let remedy =
                    try stopped.dataLeft() == nil
                    ? "to begin alone with an empty tree, run accept-loss instead"
                    : "to go on with their intact part, first run recover, and start the server once with all its "
                        + "server.N lines"
                throw ToolFailure(
                    Columns.table(rows).joined(separator: "\n")
                        + "\nthese files are corrupt or incomplete, so choose another member; or, \(remedy); "
                        + "nothing was written")
            }
            if !arguments.has(dryRun) {
                try decisions.record(decision, terms)
                // If root records the decision, the server's user must still be able to read it.
                FileDisk().giveToOwnerOfFolder(PathText.join(data, decision.fileName))
            }
        } else if arguments.action == "cancel" {
            try decisions.cancel()
        }
        var effects = try decisions.all().map { pending in
            "\(pending.decision.rawValue): "
                + (pending.objection(at: now).map { "the server drops this decision, because it \($0)" }
                    ?? effect(of: pending.decision))
        }
        if try decisions.isInterrupted() {
            effects.append("the server completes a decision that a crash has interrupted")
        }
        rows += (effects.isEmpty ? ["no decision is pending"] : effects).map { ["at the next start", $0] }
        if let decision { rows.append(["may be lost", loss(by: decision)]) }
        for line in Columns.table(rows) { context.console.line(line) }
        return ExitCode.success
    }

    private static func effect(of decision: Decision) -> String {
        switch decision {
        case .recover:
            "the server begins a new history, and the other members fetch it; start all with their usual configuration, "
                + "once a session timeout has passed since the ensemble last served"
        case .continueAlone: "the server begins a new history; stop the other members and remove them from its list"
        case .giveUp: "the server moves its files to version-2/\(FileName.replaced) and starts empty"
        case .acceptLoss:
            "a server without intact data sets its files aside, and begins an empty history unless another server has data"
        }
    }

    private static func loss(by decision: Decision) -> String {
        switch decision {
        case .recover, .continueAlone: "every acknowledged write after this server's last zxid"
        case .giveUp: "every write that no other server has; the files stay on disk"
        case .acceptLoss: "every write, and IDs begin again, unless another server has data"
        }
    }

    /// Rewrites the server's tree in memory as its next start will, and reports the result.
    private static func preview(_ terms: inout DecisionTerms, _ numbers: NumberOptions, _ data: String, _ logs: String)
        throws
        -> [[String]]
    {
        var files = StoppedDirectory(disk: FileDisk(), dataDirectory: data, logDirectory: logs)
        let report = try SurvivingCopy.preview(&files, &terms, at: SystemClock.wallTime())
        try numbers.checkCounters(report, in: "this copy")
        return numbers.rows(report, in: "this copy")
    }

    /// Returns the directories of the snapshots and of the logs, and what to do if the place of the logs is unknown.
    private static func directories(_ arguments: Arguments, _ context: ToolContext) throws -> (
        String, logs: String, missingLogs: String?
    ) {
        let path = arguments.positional[1]
        var disk = FileDisk()
        guard try disk.exists(path) else {
            throw ToolFailure("\(path.visible()): there is no such data directory or configuration file")
        }
        guard try !disk.exists(path + "/.") else {
            try checkDataDirectory(path)
            if let logs = arguments.text(logDirectory) { return (path, logs, nil) }
            switch try LogLocation(of: path) {
            case .inside: return (path, path, nil)
            case .unknown(let reason): return (path, path, reason)
            case .recorded(let logs, let warning):
                if let warning { context.console.errorLine("\(Tool.name) data: \(warning)") }
                return (path, logs, nil)
            }
        }
        let source = ConfigurationSource(
            file: path, environment: context.environment, hostName: HostFacts.current.hostName)
        // Configuration warnings are discarded here, because the server reports them itself.
        var warnings: [String] = []
        let configuration = try source.load(warnings: &warnings).configuration
        return (configuration.dataDirectory, arguments.text(logDirectory) ?? configuration.logDirectory, nil)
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
    private static func refuseRunningServer(in directory: String, _ logs: String) throws {
        var disk = FileDisk()
        let advice = "stop it first, or pass \(whileRunning.name) and restart it"
        // Apache's server takes no lock, but it keeps its newest log open.
        let folder = PathText.join(logs, FileName.versionDirectory)
        if let process = disk.process(writingIn: folder, where: { FileName.logZxid($0) != nil }) {
            throw ToolFailure("a server is running on \(directory.visible()) (process \(process)); \(advice)")
        }
        // Do not create the lock file if it is missing. If root created it, the server's user could not open it.
        guard try disk.exists(PathText.join(directory, DirectoryLock.fileName)) else { return }
        do throws(DirectoryLock.Failure) { _ = try DirectoryLock(directory) } catch {
            guard case .inUse = error else { throw ToolFailure("\(error)") }
            throw ToolFailure("a server is running on \(directory.visible()); \(advice)")
        }
    }
}
