import ConclaveArguments
import ConclaveCore
import ConclaveStorage
import ConclaveSystem

/// `conclave log`: what is in a transaction log.
package enum LogTool: ToolCommand {
    static let verbose = OptionSpecification(
        "--verbose", help: "print data and access control lists too")
    static let quiet = OptionSpecification("--quiet", help: "print only the summary")
    static let json = OptionSpecification(
        "--json", help: "print one JSON object per line: each transaction, then the summary")

    package static let specification = CommandSpecification(
        "log", summary: "print a transaction log and check it for corruption", usage: "[OPTIONS] FILE",
        examples: "conclave log data/version-2/log.100000001",
        details: """
            Prints the zxid, time, session, cxid and change of each transaction. FILE is a Conclave or Apache \
            ZooKeeper transaction log (version-2/log.…), and is not modified.

            An unfinished write at the end of a log does not count as corruption: a server removes it when it starts.
            """,
        options: [verbose, quiet, json], arguments: 1...1, offers: .files,
        statuses: [(ExitCode.failed, "the log is corrupt or cannot be read")])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let path = arguments.positional[0]
        let console = context.console
        let printer = TransactionPrinter(
            isVerbose: arguments.has(verbose), style: arguments.has(json) ? .plain : console.style)
        let (isQuiet, isJSON) = (arguments.has(quiet), arguments.has(json))
        let report: StoredFile.LogReport
        do {
            let output = LineBuffer(console)
            defer { output.flush() }
            report = try StoredFile.readLog(path, disk: FileDisk()) { offset, length, transaction in
                if isQuiet { return }
                if isJSON {
                    output.line(printer.json(transaction, offset: offset, length: length).text)
                } else {
                    for line in printer.lines(transaction) { output.line(line) }
                }
            }
        } catch {
            throw ToolFailure(error.description)
        }
        if arguments.has(json) {
            console.line(summary(report).text)
        } else {
            for line in lines(report, path, console.style) { console.line(line) }
        }
        if case .corrupt = report.end { return ExitCode.failed }
        return ExitCode.success
    }

    /// Returns the human-readable summary of the whole log file.
    package static func lines(_ report: StoredFile.LogReport, _ path: String, _ style: Style) -> [String] {
        var lines = report.warnings.map { style.yellow("warning: " + $0) }
        var text = "\(report.transactions) transactions"
        if let first = report.first, let last = report.last { text += ", \(first) to \(last)" }
        lines.append(style.bold(text) + ", \(report.usedBytes) of \(report.bytes) bytes used")
        switch report.end {
        case .clean: lines.append(style.green("sound"))
        case .torn(let tail):
            lines.append(
                style.green("sound") + " up to byte \(tail.offset); then an interrupted write: \(tail.reason)")
        case .corrupt(let error): lines.append(style.red("damaged") + ": \(error)")
        }
        return lines
    }

    private static func summary(_ report: StoredFile.LogReport) -> JSON {
        let end: (String, String?, Int64?) =
            switch report.end {
            case .clean: ("sound", nil, nil)
            case .torn(let tail): ("torn", tail.reason, tail.offset)
            case .corrupt(let error): ("damaged", error.message, error.offset)
            }
        return .object([
            ("state", .string(end.0)), ("reason", end.1.map(JSON.string) ?? .null),
            ("offset", end.2.map(JSON.integer) ?? .null), ("transactions", .integer(Int64(report.transactions))),
            ("first", report.first.map { .string($0.description) } ?? .null),
            ("last", report.last.map { .string($0.description) } ?? .null), ("bytes", .integer(report.bytes)),
            ("usedBytes", .integer(report.usedBytes)), ("warnings", .array(report.warnings.map(JSON.string))),
        ])
    }
}
