import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveSystem

/// What `conclave server` writes: one line for each event, as text or as JSON.
struct ServerOutput: Sendable {
    enum Format: String, CaseIterable { case text, json }

    let console: Console
    let format: Format
    /// The least important level that is written.
    var level = EventLevel.info
    /// The server's id. It is `nil` for a standalone server, and until the configuration has been read.
    var server: ServerID?

    /// In JSON mode, formats everything else that the tool writes to standard error as an error event of this log.
    func captureErrors() {
        guard format == .json else { return }
        console.formatErrors { [server] in Self.json(ServerEvent(.error, $0), of: server) }
    }

    func record(_ event: ServerEvent) {
        guard event.level >= level else { return }
        guard format == .text else { return console.formattedErrorLine(Self.json(event, of: server)) }
        let style = console.errorStyle
        let name: String =
            switch event.level {
            case .debug: style.dim("debug")
            case .info: "info"
            case .warning: style.yellow("warning")
            case .error: style.red("error")
            }
        console.errorLine(
            style.dim(DateText.precise(SystemClock.wallTime().milliseconds)) + " \(name): \(event.message)")
    }

    /// Prints a warning about the configuration before the server starts.
    func warn(_ sentence: String) {
        guard format == .text else { return record(ServerEvent(.warning, sentence)) }
        console.errorLine(console.errorStyle.yellow("warning: ") + sentence)
    }

    /// Prints a line to standard output. It uses the log's format, because a container's log includes both output
    /// streams.
    func announce(_ sentence: String) {
        console.report(format == .text ? sentence : Self.json(ServerEvent(.info, sentence, .serving), of: server))
    }

    private static func json(_ event: ServerEvent, of server: ServerID?) -> String {
        var members: [(key: String, value: JSON)] = [
            ("time", .string(DateText.zoned(SystemClock.wallTime().milliseconds))),
            ("level", .string(event.level.rawValue)), ("server", server.map { JSON.integer($0.rawValue) } ?? .null),
            ("kind", .string(event.kind.rawValue)), ("message", .string(event.message)),
        ]
        if let duration = event.duration { members.append(("duration_ms", .number(duration / .milliseconds(1)))) }
        return JSON.object(members).text
    }
}
