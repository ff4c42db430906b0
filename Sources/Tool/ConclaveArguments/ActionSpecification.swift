/// One of the things that a command can do. Its name is the command's first argument: `put` in `conclave queue put`.
package struct ActionSpecification: Sendable {
    package let name: String
    /// What stands after the name in the help: `PATH [NUMBER]`.
    package let usage: String
    /// The fewest and the most arguments after the name.
    package let arguments: ClosedRange<Int>
    package let help: String
    /// Whether a command to run stands after `--`. It must if ``arguments`` has no end; its program is the last of the fewest
    /// then. Otherwise it may follow the arguments.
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

    /// How many arguments stand before the command to run; `nil` if there need not be one.
    var argumentsBeforeCommand: Int? { runsCommand && arguments.upperBound == .max ? arguments.lowerBound - 1 : nil }

    /// Name and usage.
    package var call: String { usage.isEmpty ? name : "\(name) \(usage)" }
}
