import ConclaveArguments
import ConclaveClient
import ConclaveCore
import Recipes

/// `conclave counter`: reads and updates a shared counter.
package enum CounterTool: ToolCommand {
    static let timeout = OptionSpecification(
        "--timeout", value: "TIME", for: ["add compare": "try at most this long (default: no limit)"])
    static let count = OptionSpecification("--count", value: "NUMBER", for: ["watch": "exit after this many numbers"])

    package static let specification = CommandSpecification(
        "counter", summary: "read and update a shared counter",
        actions: [
            .init("get", "PATH", arguments: 1...1, help: "print the value, or 0 if the counter does not exist"),
            .init("add", "PATH [NUMBER]", arguments: 1...2, help: "add NUMBER (default: 1) and print the sum"),
            .init("set", "PATH NUMBER", arguments: 2...2, help: "set the value"),
            .init(
                "compare", "PATH EXPECTED NEW", arguments: 3...3,
                help: "set the value to NEW if it is EXPECTED; otherwise print it and exit with status 4"),
            .init("watch", "PATH", arguments: 1...1, help: "print the value, then each newer one"),
        ],
        examples: "build=$(conclave counter add /counters/builds)",
        details: """
            The counter is compatible with SharedCounter and Curator's DistributedAtomicLong.
            """,
        options: [timeout, count] + ConnectionOptions.all,
        statuses: ConnectionOptions.statuses + [
            (ExitCode.notAcquired, "compare found a different value, or add or compare timed out")
        ])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let action = arguments.action
        let numbers = try arguments.positional.dropFirst(2).map { text throws(UsageError) in
            guard let number = Int64(text) else { throw UsageError("\"\(text)\" is not a 64-bit integer") }
            return number
        }
        let path = try arguments.path(at: 1, allowsRoot: true)
        let timeout = try arguments.duration(timeout)
        let limit = try arguments.integer(count, in: 1...Int.max)
        if action == "watch" {
            var shown = 0
            return try await ConnectionOptions.withSessions(arguments, context) { client in
                for try await revision in SharedCounter(client, at: path).updates {
                    context.console.line("\(revision.value)")
                    shown += 1
                    if shown == limit { break }
                }
                return ExitCode.success
            }
        }
        return try await ConnectionOptions.withClient(arguments, context) { client in
            let counter = SharedCounter(client, at: path)
            switch action {
            case "get": context.console.line("\(try await counter.get())")
            case "set": try await counter.set(numbers[0])
            case "compare":
                guard try await counter.compareAndSet(numbers[0], to: numbers[1], timeout: timeout) else {
                    context.console.line("\(try await counter.get())")
                    return ExitCode.notAcquired
                }
                context.console.line("\(numbers[1])")
            default: context.console.line("\(try await counter.add(numbers.first ?? 1, timeout: timeout).after)")
            }
            return ExitCode.success
        }
    }
}
