import ConclaveCore

/// Runs the user's command for one step, such as applying a value or committing a change. It prints reminders while the
/// step is slow, and stops the command when the task is cancelled.
struct StepCommand: Sendable {
    static let timeLimitHelp = "stop COMMAND after this time and count it as failed (default: no limit)"

    /// The delay before the first reminder that a step is still running. The delay doubles after each reminder.
    private static let firstPause = Duration.seconds(10)

    let words: [String]
    let grace: Duration
    let context: ToolContext

    /// - Parameters:
    ///   - step: The step's name in messages.
    ///   - hold: The session under which the command runs, if it needs one.
    /// - Throws: ``CommandFailure`` unless the command exits on its own with status 0.
    func run(
        _ step: String, environment: [String: String], input: [UInt8], hold: JobHold? = nil, will: SessionWill? = nil
    ) async throws {
        try Task.checkCancellation()
        let job: Job
        do {
            job = try await Job.start(
                words, environment: environment, input: input, tool: context.executable,
                patience: hold?.patience ?? grace, hold: hold, will: will, console: context.console)
        } catch {
            throw CommandFailure(error)
        }
        let leftovers = LeftoverNotice(command: words[0], consequence: "\(step) is not over")
        let reminders = [Task { await leftovers.watch(job, context.console) }, Task { await remind(of: step) }]
        defer { for reminder in reminders { reminder.cancel() } }
        let (isOverdue, ending) = await withTaskCancellationHandler {
            await job.becomesOverdue() ? (true, await job.stop(grace: grace)) : (false, await job.ending())
        } onCancel: {
            Task { await job.stop(grace: grace) }
        }
        // A command that was stopped has not done its step, whatever status it ends with.
        try Task.checkCancellation()
        guard !isOverdue else { throw CommandFailure(overdue: words[0]) }
        guard ending.status == 0 else { throw CommandFailure(words[0], status: ending.status) }
    }

    private func remind(of step: String) async {
        var (pause, total) = (Self.firstPause, Duration.zero)
        // The sleep throws only on cancellation, which means that the step is over.
        while (try? await Task.sleep(for: pause, clock: .continuous)) != nil {
            total += pause
            pause *= 2
            context.console.errorLine("\(Tool.name): \(step) still runs (\(DurationText.format(total)))")
        }
    }
}
