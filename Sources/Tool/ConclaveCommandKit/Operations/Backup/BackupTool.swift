import ConclaveArguments
import ConclaveBackup
import ConclaveClient
import ConclaveCore
import ConclaveStorage
import ConclaveSystem
import ConclaveTLS

/// `conclave backup`: copies a server's logs and snapshots for point-in-time restore.
package enum BackupTool: ToolCommand {
    static let follow = OptionSpecification("--follow", short: "-f", help: "copy continuously until interrupted")
    static let keep = OptionSpecification(
        "--keep", value: "TIME",
        help: "remove restore points older than this, such as 30d (default: keep all)")
    static let logDirectory = OptionSpecification(
        "--log-dir", value: "DIRECTORY", offers: .directories, help: "the server's dataLogDir, if it has one")
    static let offline = OptionSpecification(
        "--offline", help: "do not ask the ensemble; new transactions of the newest epoch stay unconfirmed")
    static let list = OptionSpecification("--list", help: "list the restore points in BACKUP")
    static let verify = OptionSpecification("--verify", help: "read all of BACKUP and check checksums and digests")
    static let status = OptionSpecification(
        "--status", help: "print the age of the latest restore point in BACKUP")
    static let maximumLag = OptionSpecification(
        "--max-lag", value: "TIME", help: "with --status: fail if the latest restore point is older than this")
    static let ignoreDigests = OptionSpecification(
        "--ignore-digests", help: "accept digest mismatches; checksums are still verified")

    package static let specification = CommandSpecification(
        "backup", summary: "back up a server's history for point-in-time restore",
        usage: "[SOURCE] BACKUP [OPTIONS]",
        examples: "conclave backup /var/lib/conclave /backup/conclave --follow --keep 30d",
        details: """
            SOURCE is the data directory or configuration file of a Conclave or Apache ZooKeeper server, which may be \
            running. It can also be a Conclave server's admin port, as http://HOST:PORT or https://HOST:PORT, which \
            requires the super user's credentials. BACKUP is a folder to which each run adds the new data. --list, \
            --verify and --status take no SOURCE.

            A busy server removes old logs within seconds, so use --follow to avoid gaps between runs.

            To back up an ensemble, back up any one member. The command asks the servers in --server or \
            $CONCLAVE_SERVER which transactions are committed. By default it asks the server that the configuration \
            file or URL names.
            """,
        options: [follow, keep, logDirectory, offline, list, verify, status, maximumLag, ignoreDigests]
            + ConnectionOptions.all,
        arguments: 1...2, offers: .files,
        statuses: [(ExitCode.unreachable, "the files were copied, but the ensemble could not be reached")])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        guard !arguments.positional.contains("") else { throw UsageError("the name of a folder is empty") }
        guard arguments.has(status) || !arguments.has(maximumLag) else { throw UsageError("--max-lag is for --status") }
        if [list, verify, status].contains(where: arguments.has) { return try inspect(arguments, context.console) }
        guard arguments.positional.count == 2 else { throw UsageError("expected SOURCE and BACKUP, or --list BACKUP") }
        guard !AdminAddress.isMeant(by: arguments.positional[1]) else { throw UsageError("BACKUP must be a folder") }
        let keepMilliseconds = try arguments.duration(keep)?.wholeMilliseconds
        let origin = try origin(arguments, ConnectionOptions.options(arguments, context))
        if let warning = origin.warning { context.console.errorLine("\(Tool.name) backup: \(warning)") }
        let witness = try CommitWitness(arguments, context, for: origin)
        let backup = try Backup(
            of: origin, at: arguments.positional[1], checksDigests: !arguments.has(ignoreDigests),
            keepMilliseconds: keepMilliseconds)
        let run = BackupRun(backup: backup, ensemble: arguments.has(offline) ? nil : witness, console: context.console)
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

    private static func origin(_ arguments: Arguments, _ options: ZooKeeperClient.Options) throws -> BackupOrigin {
        let source = arguments.positional[0]
        guard AdminAddress.isMeant(by: source) else {
            return try BackupOrigin(path: source, logDirectory: arguments.text(logDirectory))
        }
        // The error does not quote the address, because it may contain a password.
        guard let address = AdminAddress(source) else {
            throw UsageError(
                "an admin port is named as http://HOST:PORT or https://HOST:PORT; a password goes into --auth")
        }
        guard !arguments.has(logDirectory) else { throw UsageError("--log-dir is not for an admin port") }
        let login = options.credentials.last { ["digest", "sasl"].contains($0.scheme) }
        guard login != nil || address.isSecure && options.tls?.certificateFile != nil else {
            throw UsageError("an admin port needs the super user: --auth with digest or sasl, or https with --tls-cert")
        }
        let proof = login.map { Array("\($0.scheme) ".utf8) + $0.secret } ?? Array("x509".utf8)
        guard proof.allSatisfy({ $0 >= 0x20 }) else { throw UsageError("--auth has a control character") }
        let tls = try address.isSecure ? (options.tls ?? ZooKeeperClient.TLS(trustFile: nil)).load() : nil
        return try BackupOrigin(
            RemoteFiles(
                address, authorization: proof, tls: tls, connectMilliseconds: options.connectTimeout.wholeMilliseconds))
    }

    private static func inspect(_ arguments: Arguments, _ console: Console) throws -> Int32 {
        guard arguments.positional.count == 1, ![follow, keep, logDirectory].contains(where: arguments.has) else {
            throw UsageError("--list, --verify and --status only read; they take BACKUP alone")
        }
        let path = arguments.positional[0]
        if arguments.has(verify) {
            let (count, damage) = try Backup.verify(at: path, checksDigests: !arguments.has(ignoreDigests))
            guard damage.isEmpty else { throw ToolFailure(damage.map { "damaged: \($0)" }.joined(separator: "\n")) }
            console.line("verified: transactions \(count.grouped), and all snapshots")
        }
        if arguments.has(list) || arguments.has(verify) {
            for line in RestorePointText.lines(try Backup.catalog(at: path)) { console.line(line) }
        }
        if arguments.has(status) { try tellAge(of: path, limit: arguments.duration(maximumLag), console) }
        return ExitCode.success
    }

    private static func tellAge(of path: String, limit: Duration?, _ console: Console) throws {
        guard let (zxid, time) = try Backup.newestMoment(at: path) else {
            console.line("nothing can be restored yet")
            if limit != nil { throw ToolFailure("\(path) has no restorable moment") }
            return
        }
        let passed = SystemClock.wallTime().milliseconds - time
        if let limit, .milliseconds(-passed) > limit {
            throw ToolFailure("\(path) ends in the future, at \(DateText.precise(time)): a clock is or was wrong")
        }
        let age = Duration.milliseconds(max(0, passed))
        console.line(
            "the last restorable moment is \(DurationText.format(age)) old: \(zxid), \(DateText.precise(time))")
        if let limit, age > limit { throw ToolFailure("\(path) is more than \(DurationText.format(limit)) behind") }
    }
}
