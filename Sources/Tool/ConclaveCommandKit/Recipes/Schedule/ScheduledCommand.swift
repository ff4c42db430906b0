import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes

/// Runs the user's command for one run of a schedule, and decides what signals and the time limit mean for it.
struct ScheduledCommand: Sendable {
    let words: [String]
    let path: String
    /// The grace period, or `nil` if the user gave none. In that case a forwarded signal is not followed by SIGKILL.
    let grace: Duration?
    /// How long a run may continue after a signal, or `nil` if signals are forwarded to the command immediately.
    let drain: Duration?
    let service: ServiceClient
    let context: ToolContext

    /// - Parameter closing: Fired when a signal arrives, which makes this process exit after the run.
    func perform(_ run: Schedule.Run, on client: ZooKeeperClient, closing: OneShot<Void>) async throws {
        service.say(
            "runs \(words[0]), " + (run.isManual ? "asked for" : "due") + " at \(DateText.java(run.dueMilliseconds))")
        let command = HeldCommand(
            words: words, path: path, token: run.token, grace: grace ?? LockTool.defaultGrace, client: client)
        // Only the signals delivered to this object are forwarded to the job.
        let signals = Interrupts()
        let (draining, terminated) = (Drain(limit: drain ?? .zero), OneShot<Void>())
        @Sendable func terminate(_ reason: String) {
            guard terminated.fire(()) else { return }
            service.warn("\(reason); stopping \(words[0])")
            signals.deliver(Signal.terminate.rawValue)
        }
        run.expiry.observe { terminate("the time limit is over") }
        let timers = [
            Task {
                try await draining.over()
                terminate(draining.isCutShort ? "a second signal has arrived" : "the drain period has expired")
            },
            Task {
                try await terminated.wait()
                try await Task.sleep(for: command.hold.grace, clock: .continuous)
                signals.deliver(Signal.kill.rawValue)
            },
        ]
        defer { for timer in timers { timer.cancel() } }
        let take: Interrupts.Handler = { signal, isKey in
            let isFirst = closing.fire(())
            // A signal from the keyboard, such as Ctrl-C, cannot be deferred, because the terminal has already sent it
            // to the job.
            if let drain, !isKey {
                if isFirst { service.say("exiting after this run, within \(DurationText.format(drain))") }
                return draining.take()
            }
            signals.deliver(signal, isKey: isKey)
            if grace != nil, signal == Signal.terminate.rawValue { terminated.fire(()) }
        }
        let result = try await context.interrupts.handled(by: take) {
            try await start(command, run, context.with(environment: environment(of: run), interrupts: signals))
        }
        if case .lost = result {
            // The job is stopped shortly before this scheduler loses its leadership. Wait for that loss to cancel this
            // task, because only then is the run recorded as interrupted.
            run.giveUp()
            try await OneShot<Void>().wait()
        }
        guard result != .ended(status: 0) else { return }
        guard case .ended(let status) = result, signals.last == nil else { throw CancellationError() }
        throw CommandFailure(words[0], status: status)
    }

    private func start(_ command: HeldCommand, _ run: Schedule.Run, _ context: ToolContext) async throws
        -> HeldCommand.Result
    {
        do {
            return try await command.run(context) { () async throws(CancellationError) in try await run.lost() }
        } catch let failure as ToolFailure {
            throw CommandFailure(failure)
        }
    }

    private func environment(of run: Schedule.Run) -> [String: String] {
        var environment = context.environment
        environment["CONCLAVE_DUE"] = "\(run.dueMilliseconds / 1_000)"
        environment["CONCLAVE_DUE_MS"] = "\(run.dueMilliseconds)"
        environment["CONCLAVE_FIRST_DUE"] = "\(run.firstDueMilliseconds / 1_000)"
        environment["CONCLAVE_ATTEMPT"] = "\(run.attempt)"
        environment["CONCLAVE_MANUAL"] = run.isManual ? "1" : "0"
        return environment
    }
}
