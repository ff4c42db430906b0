import ConclaveSystem

/// Says why a command that has ended still holds: programs that it has started work on.
struct LeftoverNotice: Sendable {
    /// Who ends within this time is not worth a word.
    private static let delay = Duration.seconds(3)
    private static let nameLimit = 5

    private let command: String
    private let consequence: String

    init(path: String, command: String) { self.init(command: command, consequence: "\(path) stays held") }

    init(command: String, consequence: String) {
        self.command = command
        self.consequence = consequence
    }

    /// Waits for the command's end, and writes a line if the job then is not over soon. Ends when it is cancelled.
    func watch(_ job: Job, _ console: Console) async {
        _ = await job.commandEnding()
        // Throws only when cancelled, because the job is over.
        guard (try? await Task.sleep(for: Self.delay)) != nil, !job.isOver else { return }
        console.errorLine(text(job.programs))
    }

    func text(_ programs: [ProcessEntry]) -> String {
        var names = programs.prefix(Self.nameLimit).map { "\($0.name) (\($0.id))" }.joined(separator: ", ")
        if programs.count > Self.nameLimit { names += " and \(programs.count - Self.nameLimit) more" }
        let who = names.isEmpty ? "programs that it started work" : "still at work: \(names)"
        return "\(Tool.name): \(command) has ended, but \(consequence); \(who)"
    }
}
