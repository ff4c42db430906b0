import ConclaveCore
import ConclaveSystem

/// Performs what a ``QuorumMachine`` asks for: processes, timers, lines on the terminal.
struct QuorumRunner: Sendable {
    private enum Event: Sendable {
        case wrote(Int, String)
        case reported(Int, ServerReport)
        case ended(Int, ExitStatus, lastLines: [String])
        case delayPassed(Int)
        case graceOver(Int)
        case interrupted
        /// It is time to redraw the startup progress line.
        case tick
    }

    private static let tickInterval = Duration.milliseconds(200)

    private let plan: QuorumPlan
    private let context: ToolContext
    /// Whether the servers' output is shown.
    private let isVerbose: Bool
    private var machine: QuorumMachine
    private var processes: [Int: ServerProcess] = [:]
    private let events: AsyncStream<Event>
    private let post: AsyncStream<Event>.Continuation
    private let start = ContinuousClock.now
    private var isLineShown = false

    init(_ plan: QuorumPlan, _ context: ToolContext, restarts: Bool, isVerbose: Bool) {
        self.plan = plan
        self.context = context
        self.isVerbose = isVerbose
        machine = QuorumMachine(plan, restarts: restarts)
        (events, post) = AsyncStream.makeStream(of: Event.self)
    }

    /// Runs the servers until the user wants them to end, or something fails. Returns when all processes have ended.
    func run() async throws {
        try Task.checkCancellation()
        // Use an unstructured task that is never cancelled, so that the servers are always shut down in order.
        let work = Task { [self] in
            var runner = self
            return await runner.supervise()
        }
        let post = post
        let failure = await context.interrupts.handled(by: { _ in post.yield(.interrupted) }) {
            await withTaskCancellationHandler {
                await work.value
            } onCancel: {
                post.yield(.interrupted)
            }
        }
        if let failure { throw ToolFailure(failure) }
    }

    // MARK: Events

    /// Processes events until all servers have exited. Returns the reason for a failure, or `nil` on success.
    private mutating func supervise() async -> String? {
        let ticker = context.console.errorsAreTerminal ? tick() : nil
        defer { ticker?.cancel() }
        var iterator = events.makeAsyncIterator()
        while true {
            for action in machine.takeActions() {
                erase()
                if case .finish(let failure) = action { return failure }
                perform(action)
            }
            // A failed launch produces further actions, so perform those before waiting for an event.
            guard !machine.hasActions else { continue }
            showProgress()
            // The stream is never finished, so `next()` always returns an event.
            guard let event = await iterator.next() else { return nil }
            take(event)
        }
    }

    private mutating func take(_ event: Event) {
        let now = SystemClock.now()
        switch event {
        case .wrote(let id, let line):
            if isVerbose {
                erase()
                context.console.errorLine(context.console.errorStyle.dim("[\(id)] ") + line)
            }
        case .reported(let id, let report): machine.reported(id, report)
        case .ended(let id, let status, let lastLines):
            processes[id] = nil
            // In verbose mode, the server's last lines have already been printed.
            machine.ended(id, status, lastLines: isVerbose ? [] : lastLines, now: now)
        case .delayPassed(let id): machine.delayPassed(id)
        case .graceOver(let stage): machine.graceOver(stage)
        case .interrupted: machine.interrupted()
        case .tick: break
        }
    }

    // MARK: Actions

    private mutating func perform(_ action: QuorumAction) {
        switch action {
        case .start(let id): if machine.phase != .stopping { launch(id) }
        case .startLater(let id, let milliseconds): post(.delayPassed(id), after: milliseconds)
        case .signal(let id, let signal): processes[id]?.signal(signal)
        case .limitGrace(let stage, let milliseconds): post(.graceOver(stage), after: milliseconds)
        case .tell(let text): context.console.errorLine(text)
        case .warn(let text): context.console.errorLine(context.console.errorStyle.yellow(text))
        case .announce: context.console.report("serving clients on \(plan.connectString)")
        case .finish: break
        }
    }

    private mutating func launch(_ id: Int) {
        guard let member = plan.members.first(where: { $0.id == id }) else { return }
        let program = context.executable ?? ProcessEnvironment.arguments.first ?? Tool.name
        let post = post
        do throws(SystemError) {
            let process = try ServerProcess(
                [program, "server", member.configurationPath], guardian: context.executable, logPath: member.logPath
            ) { line in
                post.yield(.wrote(id, line))
            } onReport: { report in
                post.yield(.reported(id, report))
            }
            processes[id] = process
            machine.started(id, process: process.id, now: SystemClock.now())
            Task {
                let (status, lastLines) = await process.ending()
                post.yield(.ended(id, status, lastLines: lastLines))
            }
        } catch {
            machine.startFailed(id, error.description)
        }
    }

    private func post(_ event: Event, after milliseconds: Int64) {
        let post = post
        Task {
            // The sleep cannot throw, because this task is never cancelled.
            try? await Task.sleep(for: .milliseconds(milliseconds))
            post.yield(event)
        }
    }

    private func tick() -> Task<Void, Never> {
        let post = post
        return Task {
            while !Task.isCancelled {
                post.yield(.tick)
                // The sleep throws only on cancellation, which also ends the loop.
                try? await Task.sleep(for: Self.tickInterval)
            }
        }
    }

    // MARK: Startup progress

    private mutating func showProgress() {
        guard context.console.errorsAreTerminal, let progress = machine.progress else { return erase() }
        let time = DurationText.format(.seconds((ContinuousClock.now - start).components.seconds))
        context.console.statusLine(context.console.errorStyle.dim("starting: \(progress) (\(time))"))
        isLineShown = true
    }

    private mutating func erase() {
        guard isLineShown else { return }
        context.console.statusLine("")
        isLineShown = false
    }
}
