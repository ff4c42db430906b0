import ConclaveArguments
import ConclaveServer

/// `conclave keys`: every key of a server's configuration file.
package enum KeysTool: ToolCommand {
    static let markdown = OptionSpecification("--markdown", help: "the page of the manual")

    package static let specification = CommandSpecification(
        "keys", summary: "show what the keys of a configuration file do", usage: "[OPTIONS]",
        details:
            "Prints every key of Apache ZooKeeper's zoo.cfg and of Conclave, with its default and what a server does for it.",
        options: [markdown], arguments: 0...0, statuses: [])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let lines = arguments.has(markdown) ? ConfigurationPage.markdown : Columns.table(ConfigurationPage.rows)
        for line in lines { context.console.line(line) }
        return ExitCode.success
    }
}
