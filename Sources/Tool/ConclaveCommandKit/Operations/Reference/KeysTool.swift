import ConclaveArguments
import ConclaveServer

/// `conclave keys`: every key of a server's configuration file.
package enum KeysTool: ToolCommand {
    static let markdown = OptionSpecification("--markdown", help: "print the keys as a Markdown page")

    package static let specification = CommandSpecification(
        "keys", summary: "list the keys of a server's configuration file", usage: "[OPTIONS]",
        examples: "conclave keys | grep -i session",
        details:
            "Prints every Apache ZooKeeper (zoo.cfg) and Conclave key, with its default and its effect.",
        options: [markdown], arguments: 0...0, statuses: [])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let lines = arguments.has(markdown) ? ConfigurationPage.markdown : Columns.table(ConfigurationPage.rows)
        for line in lines { context.console.line(line) }
        return ExitCode.success
    }
}
