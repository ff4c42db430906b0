import ConclaveArguments
import ConclaveBackup
import ConclaveCore
import ConclaveStorage
import ConclaveSystem

/// `conclave restore`: creates data directories from a backup, at a chosen point in time.
package enum RestoreTool: ToolCommand {
    static let to = OptionSpecification(
        "--to", value: "TIME|ZXID",
        help:
            "\"2026-03-01 14:05:09\" (local, or with UTC or +01:00), other usual forms, \"10m ago\", 0x100000a3f or latest (default)"
    )
    static let servers = OptionSpecification(
        "--servers", value: "COUNT|IDS",
        help: "restore an ensemble into DIRECTORY/1 to DIRECTORY/COUNT, or with ids such as 1,2,5")
    static let unconfirmed = OptionSpecification(
        "--unconfirmed", help: "also restore transactions that are not known to be committed")
    static let skipDamage = OptionSpecification(
        "--skip-damage",
        help: "skip corrupt files after the restore point; --margin must cover the sequence numbers issued in them")
    static let readOnly = OptionSpecification(
        "--read-only",
        help: "do not record high-water marks in BACKUP; the next restore from it needs --above and --margin")
    static let dryRun = OptionSpecification(
        "--dry-run", short: "-n", help: "show what would be restored without writing anything")

    package static let specification = CommandSpecification(
        "restore", summary: "restore a server or an ensemble to a point in time",
        usage: "BACKUP DIRECTORY [OPTIONS]",
        examples: """
            conclave restore /backup/conclave restored --servers 3 --ids none --to "10m ago"
            """,
        details: """
            Writes the data directory of one server, or with --servers one for each member of an ensemble. It never overwrites \
            data. 'conclave backup --list' shows the available restore points.

            All sessions and ephemeral nodes are removed. New fencing tokens and sequence numbers are higher, by a \
            safety margin, than those in the backup and in earlier restores from it. Stop the old servers, and wait \
            one session timeout before you start the new ones.
            """,
        options: [
            to, servers, NumberOptions.ids, NumberOptions.margin, NumberOptions.above, unconfirmed, skipDamage,
            BackupTool.ignoreDigests, readOnly, dryRun,
        ],
        arguments: 2...2, offers: .directories)

    private static let serverLimit = 255

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        guard !arguments.positional.contains("") else { throw UsageError("the name of a folder is empty") }
        let numbers = try NumberOptions(arguments, isDry: arguments.has(dryRun))
        let (path, order, targets) = (arguments.positional[0], try order(arguments, numbers), try targets(arguments))
        let (catalog, isDry) = (try Backup.catalog(at: path), arguments.has(dryRun))
        let hasUnconfirmed = !order.takesUnconfirmed && catalog.ranges.contains { $0.committed < $0.end }
        var restore = Restore(from: path, to: targets)
        (restore.checksDigests, restore.records) = (!arguments.has(BackupTool.ignoreDigests), !arguments.has(readOnly))
        if let obstacle = restore.obstacle {
            guard isDry else { throw obstacle }
            context.console.errorLine("\(Tool.name) restore: \(obstacle)")
        }
        let report: RestoreReport
        do {
            report = try restore.run(order) { report in
                try numbers.checkCounters(report, in: "the backup")
                return !isDry
            }
        } catch let error as StorageError where error.code == .gap {
            let hint = hasUnconfirmed ? ["--unconfirmed also restores possibly uncommitted transactions"] : []
            throw ToolFailure((["\(error)"] + RestorePointText.lines(catalog) + hint).joined(separator: "\n"))
        }
        var rows = [
            ["moment", "\(report.moment), \(DateText.precise(report.timeMilliseconds))"],
            ["digest then", "\(report.digest)"],
        ]
        rows += numbers.rows(report, in: "the backup") + report.damage.map { ["passed over", "\($0)"] }
        if order.moment == .latest, let end = catalog.parts.last?.end, end > report.moment {
            rows.append(["left out", "transactions through \(end), which may be committed (--unconfirmed)"])
        }
        rows.append(["written", isDry ? "nothing" : targets.map(\.path).joined(separator: ", ")])
        if !isDry, !restore.records {
            let above = Zxid(epoch: UInt32(clamping: report.record.epoch), counter: 1)
            let options = "--above \(above) --margin \(order.margin + RestoreOptions().margin)"
            rows.append(["not noted", "give the next restore from this backup \(options), or numbers repeat"])
        }
        if !isDry, let owner = restore.doubtfulOwner {
            let name = owner == 0 ? "root" : "user \(owner)"
            rows.append(["owner", "\(name); if the server runs as another user, give it the files with chown -R"])
        }
        for line in Columns.table(rows) { context.console.line(line) }
        return ExitCode.success
    }

    private static func order(_ arguments: Arguments, _ numbers: NumberOptions) throws(UsageError) -> RestoreOptions {
        var order = RestoreOptions(
            to: try RestorePointText.parse(arguments.text(to) ?? "latest", now: SystemClock.wallTime()))
        (order.takesUnconfirmed, order.skipsDamage) = (arguments.has(unconfirmed), arguments.has(skipDamage))
        (order.margin, order.above, order.idPaths) = (numbers.margin, numbers.above, numbers.idPaths)
        return order
    }

    private static func targets(_ arguments: Arguments) throws(UsageError) -> [RestoredDirectory] {
        let directory = arguments.positional[1]
        guard let text = arguments.text(servers) else { return [RestoredDirectory(directory, serverID: nil)] }
        var numbers = text.split(separator: ",").map { Int64($0) ?? -1 }
        if let count = Int64(text) { numbers = (1...Int64(serverLimit)).contains(count) ? Array(1...count) : [] }
        guard (1...serverLimit).contains(numbers.count), Set(numbers.filter { $0 >= 0 }).count == numbers.count else {
            throw UsageError(
                "--servers must be a number from 1 to \(serverLimit), or ids such as 1,2,5, not \"\(text)\"")
        }
        return numbers.map {
            RestoredDirectory(
                directory + (directory.hasSuffix("/") ? "" : "/") + "\($0)", serverID: $0, voters: numbers)
        }
    }
}
