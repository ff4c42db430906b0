import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes

/// `conclave barrier`: gates, barriers and latches for scripts.
package enum BarrierTool: ToolCommand {
    static let count = OptionSpecification(
        "--count", value: "NUMBER",
        for: [
            "meet together count-down await": "number of participants; the same for every client"
        ])
    static let timeout = OptionSpecification(
        "--timeout", value: "TIME",
        for: ["pass meet together await": "wait at most this long: 500ms, 5s, 1m30s, 2h (default: no limit)"])
    static let breaks = OptionSpecification(
        "--breaks",
        for: [
            "meet together":
                "fail if a client leaves before all have arrived; every client must use this option"
        ])
    static let identity = OptionSpecification(
        "--identity", value: "TEXT",
        for: [
            "close meet together": "name shown to other clients (default: host name and process id)",
            "count-down": "count only once for this name",
        ])
    static let quiet = OptionSpecification("--quiet", help: "print nothing")
    static let json = OptionSpecification("--json", for: ["meet count-down": "print a JSON object"])

    package static let specification = CommandSpecification(
        "barrier", summary: "make programs wait for each other: gates, barriers, latches",
        actions: [
            .init("close", "PATH", arguments: 1...1, help: "close the gate"),
            .init("open", "PATH", arguments: 1...1, help: "open the gate"),
            .init("pass", "PATH", arguments: 1...1, help: "wait while the gate is closed"),
            .init(
                "meet", "PATH", arguments: 1...1, help: "wait for --count clients, then start a new round"),
            .init(
                "together", "PATH -- COMMAND …", arguments: 2...Int.max, runsCommand: true,
                help: "wait for --count clients, run COMMAND, and wait until all of them have finished"),
            .init(
                "count-down", "PATH", arguments: 1...1, help: "count the latch down and print the remaining count"),
            .init("await", "PATH", arguments: 1...1, help: "wait until --count clients have counted down"),
        ],
        examples: """
            conclave barrier together /barriers/load --count 8 -- ./load-generator
            conclave barrier await /latches/loaded --count 12 --timeout 5m && ./start
            """,
        details: """
            A gate is closed while its node exists, like Curator's DistributedBarrier and kazoo's Barrier.

            The meet action is a count barrier. Its node stores the number of participants, so later clients can omit \
            --count.

            The together action is a double barrier, compatible with Curator's DistributedDoubleBarrier and kazoo's \
            DoubleBarrier. \(LockTool.jobs)

            A latch stays open once all participants have counted down.
            """,
        options: [count, timeout, breaks, identity, quiet, json] + ConnectionOptions.all,
        statuses: ConnectionOptions.statuses + [
            (ExitCode.notAcquired, "the wait timed out"), (ExitCode.holdLost, "a client left before all had arrived"),
        ])

    private static let counting = ["together", "count-down", "await"]

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let action = arguments.action
        let words = arguments.command ?? []
        let count = try arguments.integer(count, in: 1...1_000_000)
        if count == nil, counting.contains(action) { throw UsageError("\(action) needs --count") }
        if arguments.has(breaks), action != "meet", action != "together" {
            throw UsageError("--breaks is for meet and together")
        }
        let timeout = try arguments.duration(timeout)
        let request = Request(
            action: action, path: try arguments.path(at: 1), count: count, breaks: arguments.has(breaks),
            timeout: timeout, identity: arguments.text(identity), words: words, isQuiet: arguments.has(quiet),
            isJSON: arguments.has(json))
        return try await ConnectionOptions.withClient(arguments, context) { client in
            do {
                return try await perform(request, client, context)
            } catch let error as ZooKeeperError where error.code == .barrierBroken {
                throw ToolFailure("\(error.message): \(request.path)", status: ExitCode.holdLost)
            }
        }
    }

    private struct Request: Sendable {
        let action: String
        let path: String
        let count: Int?
        let breaks: Bool
        let timeout: Duration?
        let identity: String?
        let words: [String]
        let isQuiet: Bool
        let isJSON: Bool

        var name: String { identity ?? "\(ProcessEnvironment.hostName):\(ProcessEnvironment.processID)" }

        /// Prints a numeric result as the text `words`, or as a JSON object with `key`. Prints nothing with `--quiet`.
        func tell(_ number: Int, _ key: String, _ words: String, _ console: Console) {
            guard !isQuiet else { return }
            console.line(isJSON ? JSON.object([(key, .integer(Int64(number)))]).text : words)
        }
    }

    private static func perform(
        _ request: Request, _ client: ZooKeeperClient, _ context: ToolContext
    ) async throws -> Int32 {
        let path = request.path
        let gate = Gate(client, at: path)
        let latch = CountDownLatch(client, at: path, count: request.count ?? 1)
        let line = WaitReporter(context, path: path, session: client.sessionID, isQuiet: request.isQuiet)
        switch request.action {
        case "close": try await gate.close(identity: request.name)
        case "open": try await gate.open()
        case "pass":
            try await line.during({ try await gate.pass(timeout: request.timeout) }) {
                "waiting at \(path): the gate is closed"
            }
        case "meet":
            let barrier = CountBarrier(
                client, at: path, count: request.count, breaks: request.breaks, identity: request.name)
            let round = try await line.during({ try await arrive { try await barrier.pass(timeout: request.timeout) } })
            {
                let (waiting, count) = try await barrier.waiting() ?? (0, 0)
                return "waiting at \(path): \(waiting) of \(count) are there"
            }
            request.tell(Int(round), "round", "round \(round)", context.console)
        case "count-down":
            let rest = try await latch.countDown(as: request.identity)
            request.tell(rest, "left", "\(rest) left", context.console)
        case "await":
            try await line.during({ try await latch.wait(timeout: request.timeout) }) {
                "waiting at \(path): \(try await latch.remaining()) left to count"
            }
        default: return try await together(request, client, line, context)
        }
        return ExitCode.success
    }

    /// Waits for the other members, and says in the error if they may have counted this one.
    private static func arrive<R>(_ wait: () async throws -> R) async throws -> R {
        do {
            return try await wait()
        } catch let error as ZooKeeperError where error.mayHaveWritten {
            let message = error.message + "; other members may have counted this one"
            throw ZooKeeperError(error.code, path: error.path, message: message, underlying: error.underlying)
                .afterWrite()
        }
    }

    private static func together(
        _ request: Request, _ client: ZooKeeperClient, _ line: WaitReporter, _ context: ToolContext
    ) async throws -> Int32 {
        let count = request.count ?? 1
        let barrier = DoubleBarrier(
            client, at: request.path, count: count, breaks: request.breaks, identity: request.name)
        let member = try await line.during({ try await arrive { try await barrier.enter(timeout: request.timeout) } }) {
            "waiting at \(request.path): \(try await barrier.members()) of \(count) are there"
        }
        let ending = try await Job.run(
            request.words, context, environment: context.environment, patience: client.sessionTimeout / 3,
            will: SessionWill(client)
        ) { await $0.ending() }
        try await line.during({ try await member.leave(timeout: request.timeout) }) {
            "waiting at \(request.path): \(try await barrier.members()) have not left"
        }
        return ending.status
    }
}
