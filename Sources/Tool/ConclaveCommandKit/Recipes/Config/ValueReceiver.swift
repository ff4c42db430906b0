import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes

/// Hands values of a configuration to a program in any language: writes a file, runs a command, or both.
struct ValueReceiver: Sendable {
    private let file: OutputFile?
    private let command: StepCommand?
    private let timeLimit: Duration?
    private let context: ToolContext

    /// Returns `nil` if neither a file nor a command is given, in which case values are printed instead.
    init?(_ arguments: Arguments, _ context: ToolContext) throws {
        let grace = try arguments.duration(ConfigTool.grace) ?? LockTool.defaultGrace
        let node = try arguments.path(at: 1, allowsRoot: true)
        file = arguments.text(ConfigTool.output).map { OutputFile($0, for: node) }
        command = arguments.command.map { StepCommand(words: $0, grace: grace, context: context) }
        timeLimit = try arguments.positiveDuration(ConfigTool.timeLimit)
        self.context = context
        if command == nil, let idle = [ConfigTool.timeLimit, ConfigTool.grace].first(where: arguments.has) {
            throw UsageError("\(idle.name) needs a COMMAND after --")
        }
        guard file != nil || command != nil else { return nil }
        if arguments.has(ConfigTool.json) { throw UsageError("--json works only without --output and COMMAND") }
        if file?.name == "" || file?.name == "-" {
            throw UsageError("--output needs the name of a file; leave it out to print")
        }
        if let command { try ProgramPath.check(command.words, along: context.environment["PATH"]) }
    }

    /// Writes a value to the file and runs the command.
    ///
    /// - Returns: `false` if the command failed.
    /// - Throws: If the file cannot be written, in which case the file is unchanged.
    func take(_ revision: SharedConfiguration<[UInt8]>.Revision, on client: ZooKeeperClient) async throws -> Bool {
        try await file?.write(revision.value, on: client)
        guard let command else { return true }
        var environment = context.environment
        environment["CONCLAVE_VERSION"] = "\(revision.version)"
        ItemVariables.set("CONCLAVE_VALUE", to: revision.value, in: &environment)
        let step = "applying version \(revision.version)"
        do {
            try await TimeLimit.run(timeLimit, on: client) {
                try await command.run(step, environment: environment, input: revision.value)
            }
            return true
        } catch {
            try Task.checkCancellation()
            context.console.errorLine("\(Tool.name) config: " + context.console.errorStyle.red("\(step): \(error)"))
            return false
        }
    }
}
