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
    /// How many ids are requested at the same time.
    private static let batchLimit = 2_000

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
            // All the blocks that the ids need are reserved with one write.
            let form = size.map { SequentialIDs.Form.blocks(of: (count + $0 - 1) / $0 * $0) }
            let ids = SequentialIDs(client, at: path, form: form ?? .sequentialNodes())
            let output = LineBuffer(context.console)
            defer { output.flush() }
            var drawn = 0
            while drawn < count {
                // The first call prepares the path. Later ones run concurrently, so that they share transactions.
                let batch = drawn == 0 || size != nil ? 1 : min(count - drawn, batchLimit)
                let results =
                    batch == 1
                    ? [.success(try await ids.next())]
                    : await concurrently(Array(0..<batch)) { _ throws(ZooKeeperError) in try await ids.next() }
                // The ids that were drawn are printed even if other calls have failed, whose error is thrown next.
                for id in results.compactMap({ try? $0.get() }).sorted() { output.line("\(id)") }
                for case .failure(let error) in results { throw error }
                drawn += batch
            }
            output.flush()
            await ids.waitUntilClean()
            return ExitCode.success
        }
    }
}
