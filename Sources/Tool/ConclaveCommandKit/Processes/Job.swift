import ConclaveLibC
import ConclaveSystem
import Synchronization

/// A command that this process runs for the user, with everything that it starts: over when the last of its programs
/// has ended.
///
/// Started from a terminal it is in the process group of this tool, as if the user had started it directly: keys such
/// as Ctrl-C and Ctrl-Z reach both, and everybody else of a pipeline. Elsewhere it has a group of its own, and hears
/// what this process passes on. ``JobGuard`` looks after it and ends it when this process dies.
///
/// A program that begins a session of its own (`setsid`, a daemon) leaves the job: nobody waits for it and nobody ends
/// it.
package final class Job: Sendable {
    /// How the command ended.
    package enum Ending: Equatable, Sendable {
        case exited(Int32)
        case signalled(Int32)

        /// As shells count.
        package var status: Int32 {
            switch self {
            case .exited(let status): status
            case .signalled(let signal): ExitCode.signal(signal)
            }
        }
    }

    /// Whether keys of a terminal reach this process and, in its group, its jobs.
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
    /// The last request to end that came after the guard had died; 0 if none has.
    private let undeliveredSignal = Atomic<Int32>(0)

    private static let killPauseMilliseconds = 20
    /// After so many rounds of killing, about two seconds, the user is told that the job may not end.
    private static let patientKillRounds = 100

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
    ///   - console: is told if the guard dies.
    package static func start(
        _ words: [String], environment: [String: String], input: [UInt8]? = nil, tool: String?, patience: Duration,
        hold: JobHold? = nil, will: SessionWill? = nil, console: Console? = nil
    ) async throws(ToolFailure) -> Job {
        guard let name = words.first else { throw ToolFailure("no command to run") }
        guard let tool else {
            throw ToolFailure(
                "cannot run \(name): the tool does not find its own program file", status: ExitCode.notExecutable)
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
                // The reader may block.
                try near.descriptor.setNonBlocking(false)
                // Before the job exists: this process may be stopped at any moment.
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
                status: ExitCode.notExecutable)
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
            throw ToolFailure("cannot run \(name): \(Errno(rawValue: number))", status: ExitCode.notExecutable)
        }
        return job
    }

    /// Waits until the last program of the job has ended, and tells how the command did. Not affected by cancellation:
    /// who wants it to end sooner sends a signal.
    package func ending() async -> Ending { await over.outcome() }

    /// Waits until the command itself has ended; what it started may still work.
    package func commandEnding() async -> Ending { await command.outcome() }

    package var isOver: Bool { over.value != nil }

    var hasGuard: Bool { isOpen.withLock(\.self) }

    /// Waits until the job is over, or is being stopped because its hold window is about to close; `true` for the second. Not affected by
    /// cancellation.
    package func becomesOverdue() async -> Bool { await overdue.outcome() }

    /// Sends a signal to every program of the job.
    package func send(_ signal: Int32) { tell(.signal(signal)) }

    /// Ends the job: SIGTERM to all of it, and SIGKILL to what is left after the grace period.
    package func stop(grace: Duration) async -> Ending {
        tell(.stop(graceMilliseconds: Int32(clamping: grace.wholeMilliseconds)))
        return await ending()
    }

    /// Who belongs to it now, as far as the system tells: for messages.
    package var programs: [ProcessEntry] {
        JobTree(ProcessTable.read() ?? [], below: guardian, session: getsid(0)).members
    }

    private func tell(_ order: JobMessage) {
        isOpen.withLock { isOpen in
            // Fails when the job is over, or its guard has gone, which the thread notices. Five bytes are not split.
            if isOpen { _ = Socket(channel).send(order.bytes, from: 0) }
            // A guard that has been stopped would neither read the order nor keep its deadlines.
            if isOpen, case .stop = order { kill(guardian, SIGCONT) }
            if !isOpen, case .signal(let number) = order, number == SIGTERM || number == SIGINT {
                undeliveredSignal.store(number, ordering: .relaxed)
            }
        }
    }

    // MARK: The thread

    /// Takes the guard's reports until it ends.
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
        var (emptyLooks, rounds) = (0, 0)
        while emptyLooks < 2 {
            emptyLooks = GuardRegistry.killOrphans(group: Self.sharesTerminal ? nil : command) ? emptyLooks + 1 : 0
            rounds += 1
            if rounds == 1 { warn("its \(JobGuard.name) has died; killing the job") }
            if rounds == Self.patientKillRounds {
                warn("a part of the job may still run, so nothing is released; end that part, and then this process")
            }
            let (isStuck, signal) = (rounds >= Self.patientKillRounds, undeliveredSignal.load(ordering: .relaxed))
            // The session is not closed, so the lock stays taken until the session expires.
            if isStuck, signal != 0 { Signals.end(by: Signal(rawValue: signal)) }
            ThreadHandle.pause(milliseconds: Self.killPauseMilliseconds * (isStuck ? 10 : 1))
        }
    }
}

extension Duration {
    /// Milliseconds, rounded down; a large number for what is too long to count.
    var wholeMilliseconds: Int64 {
        let (seconds, attoseconds) = components
        let (milliseconds, overflow) = seconds.multipliedReportingOverflow(by: 1_000)
        return overflow ? .max : milliseconds + attoseconds / 1_000_000_000_000_000
    }
}
