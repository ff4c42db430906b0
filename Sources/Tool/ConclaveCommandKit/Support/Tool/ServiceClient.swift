import ConclaveArguments
import ConclaveClient
import ConclaveCore

/// The client for a long-running command. It reconnects after outages and reports them on standard error.
struct ServiceClient: ClientInstruments {
    static let quiet = OptionSpecification("--quiet", help: "report only warnings and errors")

    private let arguments: Arguments
    private let context: ToolContext

    init(_ arguments: Arguments, _ context: ToolContext) {
        self.arguments = arguments
        self.context = context
    }

    /// Connects and runs `body`. The first connection must succeed within the connect timeout, so that a mistyped
    /// server address is reported.
    func run(_ body: (EnsembleClient) async throws -> Void) async throws {
        var options = try ConnectionOptions.options(arguments, context)
        options.instruments = self
        let client = try EnsembleClient(connectingTo: ConnectionOptions.servers(arguments, context), options: options)
        do {
            try await client.ready()
            try await body(client)
        } catch {
            await client.close()
            throw error
        }
        await client.close()
    }

    func say(_ text: String) {
        if !arguments.has(Self.quiet) { context.console.errorLine("\(Tool.name): \(text.visible())") }
    }

    func happened(_ event: ClientEvent) { ConnectionOptions.notices(arguments, context).happened(event) }

    func happened(_ event: RecipeEvent) {
        // The commands report votes and outages in their own words.
        guard event.label != .vote, event.label != .unnamed else { return }
        switch event.kind {
        case .waiting: say("stands by: another session is on duty")
        case .granted: say("is on duty")
        case .lost: warn("has lost its duty: \(event.reason ?? ""); resuming when a server is reachable")
        case .skipped: warn("due times were skipped: \(event.reason ?? "")")
        case .failed, .differs: warn(event.reason ?? "")
        case .runningOut: warn("\(event)")
        default: break
        }
    }

    func warn(_ text: String) {
        context.console.errorLine("\(Tool.name): " + context.console.errorStyle.red(text))
    }
}

/// A user's command has not succeeded.
struct CommandFailure: Error, CustomStringConvertible {
    let description: String

    init(_ program: String, status: Int32) { description = "\(program) ended with status \(status)" }

    init(overdue program: String) { description = "\(program) was stopped: no server confirmed the session in time" }

    init(_ failure: ToolFailure) { description = failure.message }
}
