import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveStorage

/// `conclave backup`
package enum BackupTool: ToolCommand {
    static let follow = OptionSpecification("--follow", short: "-f", help: "go on copying until the command is ended")
    static let keep = OptionSpecification(
        "--keep", value: "TIME",
        help: "remove files that only moments older than this need, such as 30d (default: keep all)")
    static let logDirectory = OptionSpecification(
        "--log-dir", value: "DIRECTORY", offers: .directories, help: "the server's dataLogDir, if it has one")
    static let offline = OptionSpecification(
        "--offline", help: "do not ask the ensemble; new transactions of the newest epoch stay unconfirmed")
    static let list = OptionSpecification("--list", help: "show which moments BACKUP can restore")
    static let verify = OptionSpecification("--verify", help: "read all of BACKUP and check checksums and digests")
    static let ignoreDigests = OptionSpecification(
        "--ignore-digests", help: "accept a history whose digests are wrong; checksums still count")

    package static let specification = CommandSpecification(
        "backup", summary: "copy a server's history, so that any moment can be restored",
        usage: "[SOURCE] BACKUP [OPTIONS]",
        details: """
            SOURCE is the data directory or the configuration file of a server of Conclave or Apache ZooKeeper, which may be \
            running. BACKUP is a folder; each run adds what is new. --list and --verify take no SOURCE.

            A busy server removes old logs within seconds. Without --follow the backup then has gaps between its runs.

            Of an ensemble, back up any one member. The command asks --server which transactions are committed.
            """,
        options: [follow, keep, logDirectory, offline, list, verify, ignoreDigests]
            + ConnectionOptions.all,
        arguments: 1...2, offers: .files,
        statuses: [(ExitCode.unreachable, "the files were copied, but the ensemble could not be asked")])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        guard !arguments.positional.contains("") else { throw UsageError("the name of a folder is empty") }
        if arguments.has(list) || arguments.has(verify) { return try inspect(arguments, context.console) }
        guard arguments.positional.count == 2 else { throw UsageError("expected SOURCE and BACKUP, or --list BACKUP") }
        let witness = try CommitWitness(arguments, context)
        let backup = try Backup(
            of: arguments.positional[0], logDirectory: arguments.text(logDirectory), at: arguments.positional[1],
            checksDigests: !arguments.has(ignoreDigests), keepMilliseconds: arguments.duration(keep)?.wholeMilliseconds)
        let asks = backup.needsWitness && !arguments.has(offline)
        let run = BackupRun(backup: backup, witness: asks ? witness : nil, console: context.console)
        for warning in backup.warnings { run.warn(warning) }
        do {
            if arguments.has(follow) { try await run.follow() } else { try await run.once() }
        } catch {
            await witness.client.close()
            throw error
        }
        await witness.client.close()
        return ExitCode.success
    }

    private static func inspect(_ arguments: Arguments, _ console: Console) throws -> Int32 {
        guard arguments.positional.count == 1, ![follow, keep, logDirectory].contains(where: arguments.has) else {
            throw UsageError("--list and --verify only read; they take BACKUP alone")
        }
        let path = arguments.positional[0]
        if arguments.has(verify) {
            let (count, damage) = try Backup.verify(at: path, checksDigests: !arguments.has(ignoreDigests))
            guard damage.isEmpty else { throw ToolFailure(damage.map { "damaged: \($0)" }.joined(separator: "\n")) }
            console.line("verified: transactions \(count.grouped), and all snapshots")
        }
        for line in MomentText.lines(try Backup.catalog(at: path)) { console.line(line) }
        return ExitCode.success
    }
}
