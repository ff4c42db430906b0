import ConclaveSystem

/// Tells the user that a job is not over, although its command has exited, because child processes are still running.
struct LeftoverNotice: Sendable {
    /// No notice is printed if the remaining processes exit within this time.
    private static let delay = Duration.seconds(3)
    private static let nameLimit = 5

    private let command: String
    private let consequence: String

    init(path: String, command: String) { self.init(command: command, consequence: "\(path) stays held") }

    init(command: String, consequence: String) {
        self.command = command
        self.consequence = consequence
    }

    /// Waits for the command to exit, and prints the notice unless the whole job ends soon afterwards. Cancellation
    /// suppresses the notice.
    func watch(_ job: Job, _ console: Console) async {
        _ = await job.commandEnding()
        // The sleep throws only on cancellation, which means that the job is over.
        guard (try? await Task.sleep(for: Self.delay)) != nil, !job.isOver else { return }
        console.errorLine(text(job.programs))
    }

    func text(_ programs: [ProcessEntry]) -> String {
        var names = programs.prefix(Self.nameLimit).map { "\($0.name) (\($0.id))" }.joined(separator: ", ")
        if programs.count > Self.nameLimit { names += " and \(programs.count - Self.nameLimit) more" }
        let who = names.isEmpty ? "its child processes are still running" : "still running: \(names)"
        return "\(Tool.name): \(command) has ended, but \(consequence); \(who)"
    }
}
