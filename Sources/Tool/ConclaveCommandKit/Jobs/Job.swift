import ConclaveLibC
import ConclaveSystem
import Synchronization

/// A command that the tool runs for the user, together with all processes that the command starts. The job is over when
/// the last of these processes has exited.
///
/// On a terminal, the job joins the tool's process group, as if the user had started it directly. Ctrl-C and Ctrl-Z
/// then reach the tool, the job and the rest of the pipeline. Without a terminal, the job has its own group, and the
/// tool forwards signals to it. A ``JobGuard`` process supervises the job and terminates it if the tool dies.
///
/// A process that starts its own session (`setsid`, a daemon) leaves the job, and is neither awaited nor terminated.
package final class Job: Sendable {
    /// How the command ended.
    package enum Ending: Equatable, Sendable {
        case exited(Int32)
        case signalled(Int32)

        /// The exit status as a shell reports it, which for a signal is 128 plus the signal's number.
        package var status: Int32 {
            switch self {
            case .exited(let status): status
            case .signalled(let signal): ExitCode.signal(signal)
            }
        }
    }

    /// Whether this process has a controlling terminal. If so, its jobs join its process group to receive keyboard
    /// signals.
    package static let sharesTerminal: Bool = {
        let terminal = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC)
        guard terminal >= 0 else { return false }
        FileDescriptor(rawValue: terminal).close()
        return true
    }()

    private let guardian: Int32
    private let channel: FileDescriptor
    private let started = OneShot<JobMessage?>()
    private let command = OneShot<Ending>()
    private let over = OneShot<Ending>()
    private let overdue = OneShot<Bool>()
    /// Whether ``channel`` can be written to; it is closed when the job is over.
    private let isOpen = Mutex(true)
    private let warn: @Sendable (String) -> Void
    /// The last SIGTERM or SIGINT that could not be forwarded because the guard had died, or 0 if there was none.
    private let undeliveredSignal = Atomic<Int32>(0)

    private static let killPauseMilliseconds = 20
    /// After this many rounds of SIGKILL, about two seconds, the user is warned that part of the job may still run.
    private static let killRoundsBeforeWarning = 100

    private init(guardian: Int32, channel: FileDescriptor, warn: @escaping @Sendable (String) -> Void) {
        self.warn = warn
        self.guardian = guardian
        self.channel = channel
    }

    /// Starts a program found along `PATH`.
    ///
    /// - Parameters:
    ///   - words: the program and its arguments; not empty.
    ///   - input: what the command reads as its standard input; `nil` for that of this process.
    ///   - tool: the path of this tool, which is started once more as the guard.
    ///   - patience: how long the job gets to end by itself if this process dies.
    ///   - hold: the job is stopped before this session's hold window closes.
    ///   - will: the session that the guard closes after the job if this process dies.
    ///   - console: receives a warning if the guard dies.
    package static func start(
        _ words: [String], environment: [String: String], input: [UInt8]? = nil, tool: String?, patience: Duration,
        hold: JobHold? = nil, will: SessionWill? = nil, console: Console? = nil
    ) async throws(ToolFailure) -> Job {
        guard let name = words.first else { throw ToolFailure("no command to run") }
        guard let tool else {
            throw ToolFailure(
                "cannot run \(name): the tool cannot find its own executable", status: ExitCode.notExecutable)
        }
        let bytes = ProcessEnvironment.words(words)
        let program = try ProgramPath.find(bytes[0], along: environment["PATH"])
        let job: Job
        let window = hold?.read()
        do throws(SystemError) {
            let (near, far) = try Socket.pair()
            defer { far.descriptor.close() }
            let settings = JobGuard.Settings(
                channel: far.descriptor, patienceMilliseconds: patience.wholeMilliseconds, outerGroup: getpgrp(),
                sharesGroup: sharesTerminal)
            var spawn = Spawn(
                Array(tool.utf8), settings.words + [program] + bytes,
                environment: ProcessEnvironment.entries(of: environment))
            spawn.group = .own
            spawn.shared = far.descriptor
            let feed: JobInput? = if let input { try JobInput(input) } else { nil }
            defer { feed?.leave() }
            spawn.input = feed?.end
            do throws(SystemError) {
                // A dedicated thread reads this end of the socket, so it can be blocking.
                try near.descriptor.setNonBlocking(false)
                // Send the deadlines and the session before the job starts, because this process may be stopped at any
                // moment afterwards.
                let orders = (window?.deadlines.orders ?? []) + (will?.orders ?? [])
                try near.descriptor.writeAll(orders.flatMap(\.bytes))
                let guardian = try GuardRegistry.start(spawn, isOwnProgram: tool == ProcessEnvironment.executable)
                job = Job(guardian: guardian, channel: near.descriptor) {
                    console?.errorLine("\(Tool.name): \(name): \($0)")
                }
            } catch {
                near.descriptor.close()
                throw error
            }
            _ = try ThreadHandle(name: "job") { job.listen() }
        } catch {
            // The command has not been tried yet, so the message must not blame it.
            throw ToolFailure(
                "cannot start \(tool) as the \(JobGuard.name) of \(name): \(error.errno)",
                status: ExitCode.notExecutable, startError: error.errno)
        }
        if let hold, let window {
            Task.detached {
                await withTaskGroup(of: Void.self) { group in
                    group.addTask { await hold.follow(from: window) { $0.orders.forEach(job.tell) } }
                    _ = await job.ending()
                    group.cancelAll()
                }
            }
        }
        if case .failed(let number) = await job.started.outcome() {
            let cause = Errno(rawValue: number)
            throw ToolFailure("cannot run \(name): \(cause)", status: ExitCode.notExecutable, startError: cause)
        }
        return job
    }

    /// Waits until the job's last process has exited, and returns how the command ended. Ignores cancellation; to end
    /// the job sooner, send it a signal.
    package func ending() async -> Ending { await over.outcome() }

    /// Waits until the command itself has exited. Processes that it started may still be running.
    package func commandEnding() async -> Ending { await command.outcome() }

    package var isOver: Bool { over.value != nil }

    var hasGuard: Bool { isOpen.withLock(\.self) }

    /// Returns `true` when the guard starts to stop the job because the session's hold window is about to close, or
    /// `false` when the job ends first. Ignores cancellation.
    package func becomesOverdue() async -> Bool { await overdue.outcome() }

    /// Sends a signal to every program of the job.
    package func send(_ signal: Int32) { tell(.signal(signal)) }

    /// Ends the job: SIGTERM to all of it, and SIGKILL to what is left after the grace period.
    package func stop(grace: Duration) async -> Ending {
        tell(.stop(graceMilliseconds: Int32(clamping: grace.wholeMilliseconds)))
        return await ending()
    }

    /// The job's current processes, as far as the system lists them. Used in messages to the user.
    package var programs: [ProcessEntry] {
        JobTree(ProcessTable.read() ?? [], below: guardian, session: getsid(0)).members
    }

    private func tell(_ order: JobMessage) {
        isOpen.withLock { isOpen in
            // The send fails only if the job is over or the guard has died, and the listening thread notices both. A
            // message has five bytes, so it is never sent partially.
            if isOpen { _ = Socket(channel).send(order.bytes, from: 0) }
            // A guard that has been stopped would neither read the order nor keep its deadlines.
            if isOpen, case .stop = order { kill(guardian, SIGCONT) }
            if !isOpen, case .signal(let number) = order, number == SIGTERM || number == SIGINT {
                undeliveredSignal.store(number, ordering: .relaxed)
            }
        }
    }

    // MARK: The listening thread

    /// Reads the guard's reports until the guard exits, and then publishes the job's result.
    private func listen() {
        var received: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 64)
        var process: Int32?
        var ending: Ending?
        var isOver = false
        while case .bytes(let count) = buffer.withUnsafeMutableBytes({ channel.read(into: $0) }), count > 0 {
            received += buffer[..<count]
            for report in JobMessage.take(from: &received) {
                switch report {
                case .started(let id): process = id
                case .exited(let status): ending = .exited(status)
                case .signalled(let signal): ending = .signalled(signal)
                case .over:
                    isOver = true
                    tell(.dismissed)
                case .overdue: overdue.fire(true)
                case .failed: isOver = true
                case .signal, .stop, .terminateAt, .killAt, .will, .dismissed: break
                }
                started.fire(report)
                if let ending { command.fire(ending) }
            }
        }
        isOpen.withLock { isOpen in
            isOpen = false
            channel.close()
        }
        GuardRegistry.waitForEnd(of: guardian)
        if !isOver {
            started.fire(nil)
            endWithoutGuard(command: process, isRunning: ending == nil)
            ending = .signalled(SIGKILL)
        }
        let last = ending ?? .signalled(SIGKILL)
        started.fire(nil)
        command.fire(last)
        over.fire(last)
        overdue.fire(false)
    }

    /// Kills the job after its guard has died. Returns only when the job is certainly over, because the caller then
    /// releases the lock.
    private func endWithoutGuard(command: Int32?, isRunning: Bool) {
        #if !os(Linux)
        // On Linux the kernel has killed the command, and its id may belong to another process by now.
        if isRunning, let command { kill(command, SIGKILL) }
        #endif
        // One list of processes can miss a process that is just being started, but two in a row do not.
        var (emptySurveys, rounds) = (0, 0)
        while emptySurveys < 2 {
            emptySurveys = GuardRegistry.killOrphans(group: Self.sharesTerminal ? nil : command) ? emptySurveys + 1 : 0
            rounds += 1
            if rounds == 1 { warn("its \(JobGuard.name) has died; killing the job") }
            if rounds == Self.killRoundsBeforeWarning {
                warn("a part of the job may still run, so nothing is released; end that part, and then this process")
            }
            let (isStuck, signal) = (rounds >= Self.killRoundsBeforeWarning, undeliveredSignal.load(ordering: .relaxed))
            // The session is not closed, so the lock stays taken until the session expires.
            if isStuck, signal != 0 { Signals.end(by: Signal(rawValue: signal)) }
            ThreadHandle.pause(milliseconds: Self.killPauseMilliseconds * (isStuck ? 10 : 1))
        }
    }
}

extension Duration {
    /// The duration in milliseconds, rounded down, or `Int64.max` on overflow.
    var wholeMilliseconds: Int64 {
        let (seconds, attoseconds) = components
        let (milliseconds, overflow) = seconds.multipliedReportingOverflow(by: 1_000)
        return overflow ? .max : milliseconds + attoseconds / 1_000_000_000_000_000
    }
}
