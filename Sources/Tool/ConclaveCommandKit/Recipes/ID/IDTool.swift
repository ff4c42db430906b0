import ConclaveArguments
import ConclaveClient
import ConclaveCore
import Recipes

/// `conclave id`: generates unique ids.
package enum IDTool: ToolCommand {
    static let block = OptionSpecification(
        "--block", value: "SIZE",
        help: "reserve SIZE numbers at a time: faster, with gaps; every client of PATH must use this option")

    package static let specification = CommandSpecification(
        "id", summary: "generate unique ids", usage: "PATH [COUNT] [OPTIONS]",
        examples: "conclave id /ids/orders 10",
        details: "Prints COUNT ids (default: 1) in increasing order, one per line.",
        options: [block] + ConnectionOptions.all, arguments: 1...2, statuses: ConnectionOptions.statuses)

    private static let countLimit = 1_000_000

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let path = try arguments.path(at: 0, allowsRoot: true)
        var count = 1
        if arguments.positional.count > 1 {
            guard let number = Int(arguments.positional[1]), (1...countLimit).contains(number) else {
                throw UsageError(
                    "COUNT must be a whole number from 1 to \(countLimit), not \"\(arguments.positional[1])\"")
            }
            count = number
        }
        let size = try arguments.integer(block, in: 1...countLimit)
        return try await ConnectionOptions.withClient(arguments, context) { client in
            let ids = SequentialIDs(client, at: path, form: size.map { .blocks(of: $0) } ?? .sequentialNodes())
            for _ in 0..<count { context.console.line("\(try await ids.next())") }
            await ids.waitUntilClean()
            return ExitCode.success
        }
    }
}
