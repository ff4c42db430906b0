/// A subcommand, which is named by the command's first argument: `put` in `conclave queue put`.
package struct ActionSpecification: Sendable {
    package let name: String
    /// The synopsis that follows the action's name in the help, such as `PATH [NUMBER]`.
    package let usage: String
    /// The allowed number of arguments after the action's name.
    package let arguments: ClosedRange<Int>
    package let help: String
    /// Whether the action accepts a command to run after `--`. If ``arguments`` has no upper bound, that command is
    /// required, and its program name counts as the last required argument. Otherwise the command is optional.
    package let runsCommand: Bool

    package init(
        _ name: String, _ usage: String, arguments: ClosedRange<Int>, runsCommand: Bool = false, help: String
    ) {
        self.name = name
        self.usage = usage
        self.arguments = arguments
        self.runsCommand = runsCommand
        self.help = help
    }

    /// The number of arguments before the command to run, or `nil` if the action does not require a command.
    var argumentsBeforeCommand: Int? { runsCommand && arguments.upperBound == .max ? arguments.lowerBound - 1 : nil }

    /// The action's name followed by its synopsis.
    package var call: String { usage.isEmpty ? name : "\(name) \(usage)" }
}
