import ConclaveArguments
import ConclaveClient
import ConclaveCore
import Recipes
import Synchronization

/// Runs the trial of `config set --try`, and shows its progress.
struct SettingTrial {
    let duration: Duration
    let replica: String?
    let console: Console

    /// Returns `nil` if the arguments ask for no trial.
    init?(_ arguments: Arguments, _ console: Console) throws(UsageError) {
        guard let duration = try arguments.duration(ConfigTool.trial) else {
            if arguments.has(ConfigTool.replica) { throw UsageError("--replica needs --try") }
            return nil
        }
        guard duration > .zero else { throw UsageError("--try must be longer than zero") }
        (self.duration, replica, self.console) = (duration, arguments.text(ConfigTool.replica), console)
    }

    /// Publishes the bytes if their trial succeeds.
    func publish(
        _ bytes: [UInt8], to value: SettingWriter.Value, expecting expectation: SettingWriter.Value.Expectation
    ) async throws -> SharedConfiguration<[UInt8]>.Revision {
        let countdown = Countdown(duration: duration, console: console)
        var hasPassed = false
        do {
            return try await value.afterTrial(
                of: { _ in bytes }, for: duration, on: replica, expecting: expectation, onStart: countdown.start
            ) { bytes, state in
                hasPassed = true
                await countdown.stop()
                return try await value.publish(bytes, expecting: state)
            }
        } catch {
            await countdown.stop()
            if error is InvalidConfiguration { throw ToolFailure("nothing is published, because \(error)") }
            if !hasPassed { console.errorLine("\(Tool.name) config: nothing is published") }
            throw error
        }
    }
}

/// Names the replica, and on a terminal keeps showing the time that remains.
private final class Countdown: Sendable {
    private let duration: Duration
    private let console: Console
    private let task = Mutex<Task<Void, any Error>?>(nil)

    init(duration: Duration, console: Console) { (self.duration, self.console) = (duration, console) }

    @Sendable func start(on replica: String) {
        console.errorLine(
            "\(Tool.name) config: trying the value on \(replica.visible()) for \(DurationText.format(duration))")
        guard console.errorsAreTerminal else { return }
        let ticking = Task { [console, end = ContinuousClock.now + duration] in
            defer { console.statusLine("") }
            while true {
                let seconds = max(0, (end - .now + .milliseconds(999)).components.seconds)
                console.statusLine(
                    console.errorStyle.dim("\(seconds) s left; Ctrl-C ends the trial without publishing"))
                try await Task.sleep(for: .seconds(1))
            }
        }
        task.withLock { $0 = ticking }
    }

    func stop() async {
        guard let ticking = task.withLock({ $0.take() }) else { return }
        ticking.cancel()
        // The task only ends by this cancellation, so its result is irrelevant.
        _ = await ticking.result
    }
}
