import ConclaveAdmin
import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSession
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// `conclave top`: an ensemble at a glance, live.
package enum TopTool: ToolCommand {
    static let interval = OptionSpecification(
        "--interval", value: "TIME", help: "time between polls, at least 100ms (default: 1s)")
    static let count = OptionSpecification(
        "--count", value: "NUMBER", help: "exit after this many polls (default: 1, or no limit on a terminal)")
    static let timeout = OptionSpecification(
        "--timeout", value: "TIME", help: "wait at most this long for an answer (default: 2s)")
    static let json = OptionSpecification("--json", help: "print one JSON object for each poll")

    package static let specification = CommandSpecification(
        "top", summary: "monitor the servers' roles, replication lag and load", usage: "[OPTIONS]",
        examples: "conclave top --server zk1:2181,zk2:2181,zk3:2181",
        details: """
            Polls each Conclave or Apache ZooKeeper server in --server with the four-letter words srvr and mntr, which \
            need neither a session nor a quorum. Press Ctrl-C to exit.

            Rates appear after the second poll. Watch counts, sync times, percentiles and recipes require mntr in \
            4lw.commands.whitelist. On a narrow terminal, the least useful columns are omitted.
            """,
        options: [
            interval, count, timeout, json, ConnectionOptions.server, ConnectionOptions.tlsAuthorities,
            ConnectionOptions.tlsCertificate, ConnectionOptions.tlsKey,
        ], statuses: [(ExitCode.unreachable, "no server responded to the last poll")])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let pause = try arguments.duration(interval) ?? .seconds(1)
        guard pause >= .milliseconds(100) else { throw UsageError("\(interval.name) must be at least 100ms") }
        let limit = Int64(try (arguments.duration(timeout) ?? .seconds(2)) / .milliseconds(1))
        guard limit > 0 else { throw UsageError("\(timeout.name) must be more than 0") }
        let polls = try arguments.integer(count, in: 1...1_000_000_000) ?? (context.console.isTerminal ? .max : 1)
        let hosts = try ConnectString(ConnectionOptions.servers(arguments, context)).hosts
        let tls = try ConnectionOptions.options(arguments, context).tls?.load()
        let loop = try EventLoop(name: "conclave-top")
        defer { loop.shutdown() }

        var board = TopBoard(servers: hosts.map(\.description))
        for poll in 0..<polls {
            if poll > 0 { try await Task.sleep(for: pause) }
            let moment = SystemClock.moment()
            let answers = await ask(hosts, tls, loop, limit)
            board.take(statuses: answers.map(\.status), metrics: answers.map(\.metrics), at: moment)
            if arguments.has(json) {
                context.console.line(board.json.text)
            } else {
                show(board, on: context.console, isFirst: poll == 0, isLive: context.console.isTerminal && polls > 1)
            }
        }
        guard board.hasAnswer else { throw ToolFailure("no server has answered", status: ExitCode.unreachable) }
        return ExitCode.success
    }

    private static func show(_ board: TopBoard, on console: Console, isFirst: Bool, isLive: Bool) {
        let size = console.isTerminal ? TerminalMode.windowSize() ?? (console.width, 24) : (Int.max, Int.max)
        let lines = board.lines(width: size.0, style: console.style)
        guard isLive else { return console.line((isFirst ? "" : "\n") + lines.joined(separator: "\n")) }
        // Draw over the previous frame with line wrapping off. A single write also turns wrapping back on, so the
        // terminal is in its normal state whenever the process exits.
        let picture = lines.prefix(max(1, size.1 - 1)).map { "\u{1B}[2K\(console.shown($0))\n" }.joined()
        console.draw((isFirst ? "\u{1B}[2J" : "") + "\u{1B}[H\u{1B}[?7l" + picture + "\u{1B}[?7h\u{1B}[J")
    }

    private typealias Answers = (status: WordProbe.Answer, metrics: WordProbe.Answer)

    /// Polls all servers concurrently. Each server gets `srvr` and then `mntr` in sequence, so that the board knows how
    /// many requests and connections the polling itself adds.
    private static func ask(_ hosts: [HostAddress], _ tls: TLSSource?, _ loop: EventLoop, _ limit: Int64) async
        -> [Answers]
    {
        let awaited = hosts.map { address in
            let answers = OneShot<Answers>()
            loop.submit {
                func ask(_ word: String, then done: @escaping (WordProbe.Answer) -> Void) {
                    WordProbe.ask(
                        word, host: address.host, port: address.port, tls: tls, on: loop, timeoutMilliseconds: limit
                    ) { done($0) }
                }
                ask("srvr") { status in
                    if case .text = status {
                        ask("mntr") { answers.fire((status, $0)) }
                    } else {
                        answers.fire((status, status))
                    }
                }
            }
            return answers
        }
        var all: [Answers] = []
        for answers in awaited { all.append(await answers.outcome()) }
        return all
    }
}
