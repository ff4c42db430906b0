import ConclaveClient
import ConclaveCore
import ConclaveLibC
import ConclaveSystem
import Synchronization

/// The supervisor process between the tool and a command that it runs. The guard reports when the job's last process
/// has exited. If the tool dies for any reason (`kill -9`, out of memory), the guard terminates the job, and then
/// closes the tool's session if ``WillMachine`` allows that.
///
/// ```
/// conclave lock ──socket── job-guard ── nightly.sh ── import.py
/// ```
///
/// The guard detects the tool's death by the end of the socket. On Linux, it adopts the job's orphaned processes. It
/// has its own process group and ignores the usual termination signals. ``JobRoster`` decides which processes belong to
/// the job. If the guard itself dies, Linux kills the command and the tool kills the rest; see ``GuardRegistry``.
package enum JobGuard {
    /// The guard's process name. It differs from the tool's, so that `killall -9 conclave` does not kill the guard.
    package static let name = "job-guard"

    /// The guard exits this long after it starts to close a session, even if it is blocked, for example on a key file
    /// that is a pipe.
    private static let closingLimitMilliseconds = 10_000

    /// The guard's own command-line arguments, which precede the job's program and arguments.
    struct Settings {
        /// The guard's end of the socket, which it inherits under the same descriptor number.
        var channel: FileDescriptor
        /// The grace period in which the job may exit after the tool has died.
        var patienceMilliseconds: Int64
        /// The process group of the tool, and whether the command joins it or leads one of its own.
        var outerGroup: Int32
        var sharesGroup: Bool

        fileprivate static let count = 5

        fileprivate init?(_ words: some Sequence<String>) {
            let words = Array(words)
            guard words.count > Self.count, words[0] == name, let channel = Int32(words[1]),
                let patience = Int64(words[2]), let group = Int32(words[3])
            else { return nil }
            self.init(
                channel: FileDescriptor(rawValue: channel), patienceMilliseconds: patience, outerGroup: group,
                sharesGroup: words[4] == "shared")
        }

        init(channel: FileDescriptor, patienceMilliseconds: Int64, outerGroup: Int32, sharesGroup: Bool) {
            self.channel = channel
            self.patienceMilliseconds = patienceMilliseconds
            self.outerGroup = outerGroup
            self.sharesGroup = sharesGroup
        }

        var words: [[UInt8]] {
            [
                name, "\(channel.rawValue)", "\(patienceMilliseconds)", "\(outerGroup)", sharesGroup ? "shared" : "own",
            ].map { Array($0.utf8) }
        }
    }

    /// If the command line starts this process as a guard, supervises the job until it is over.
    /// - Returns: the guard's exit status, or `nil` if this process is not a guard.
    package static func runIfAsked() async -> Int32? {
        let arguments = ProcessEnvironment.arguments
        guard let settings = Settings(arguments) else { return nil }
        let words = ProcessEnvironment.words(Array(arguments.dropFirst(Settings.count)))
        var spawn = Spawn(
            words[0], Array(words.dropFirst()), environment: ProcessEnvironment.entries(of: ProcessEnvironment.all))
        spawn.group = settings.sharesGroup ? .existing(settings.outerGroup) : .own
        do {
            if let will = try GuardedJob(settings, spawn)?.supervise() { try await closeSession(will) }
            return ExitCode.success
        } catch {
            try? FileDescriptor.standardError.writeAll(Array("\(name): \(error)\n".utf8))
            return ExitCode.failed
        }
    }

    private static func closeSession(_ will: SessionWill) async throws(SystemError) {
        _ = try ThreadHandle(name: "limit") {
            ThreadHandle.pause(milliseconds: closingLimitMilliseconds)
            _exit(ExitCode.unreachable)
        }
        // Release standard error, so that a program that reads it to the end need not wait while the servers are
        // contacted.
        let nothing = try FileDescriptor.reserve()
        dup2(nothing.rawValue, 2)
        nothing.close()
        await will.access.end(will.ticket)
    }
}

/// The driver of ``JobMachine``. It connects the state machine to the socket, the child processes and the clock.
private final class GuardedJob {
    private let settings: JobGuard.Settings
    private let command: Int32
    private var roster: JobRoster
    private var machine: JobMachine
    private var will = WillMachine()
    private var received: [UInt8] = []

    /// Starts the command. If that fails, reports the error to the tool and returns `nil`.
    init?(_ settings: JobGuard.Settings, _ spawn: Spawn) throws(SystemError) {
        self.settings = settings
        machine = JobMachine(patienceMilliseconds: settings.patienceMilliseconds)
        let channel = settings.channel
        try channel.setCloseOnExec()
        Signals.ignore(
            [.hangUp, .interrupt, .quit, .terminate, .user1, .user2, .brokenPipe]
                + [SIGTSTP, SIGTTIN, SIGTTOU, SIGALRM].map(Signal.init(rawValue:)))
        ThreadHandle.nameCurrent(JobGuard.name)
        // A guard that has been stopped must wake up when the tool dies.
        ParentProcess.signalOnExit(with: .resume)
        let adoptsOrphans = ParentProcess.adoptOrphans()
        do {
            command = try Self.start(spawn)
        } catch {
            try? channel.writeAll(JobMessage.failed(error.errno.rawValue).bytes)
            return nil
        }
        roster = JobRoster(
            command: command, outerGroup: settings.outerGroup, sharesGroup: settings.sharesGroup,
            adopter: adoptsOrphans ? (getpid(), getsid(0)) : nil)
        try? channel.writeAll(JobMessage.started(command).bytes)
    }

    /// Starts the program. Like a shell, it runs a file of unknown executable format as a script with `/bin/sh`.
    private static func start(_ spawn: Spawn) throws(SystemError) -> Int32 {
        do {
            return try spawn.startTiedToThisThread()
        } catch {
            guard error.errno.rawValue == ENOEXEC else { throw error }
            var script = spawn
            script.program = Array("/bin/sh".utf8)
            script.arguments = [script.program, spawn.program] + spawn.arguments.dropFirst()
            return try script.startTiedToThisThread()
        }
    }

    /// Supervises the job until it is over, and kills the job if supervision fails.
    /// - Returns: the session to close now, if any.
    func supervise() throws(SystemError) -> SessionWill? {
        do {
            try releaseStandardStreams()
            return try followJob()
        } catch {
            if !machine.isOver { perform([.kill]) }
            throw error
        }
    }

    /// Redirects the guard's standard input and output to /dev/null, so that the guard does not keep a pipe open after
    /// the job has closed it.
    private func releaseStandardStreams() throws(SystemError) {
        let nothing = try FileDescriptor.reserve()
        dup2(nothing.rawValue, 0)
        dup2(nothing.rawValue, 1)
        nothing.close()
    }

    private func followJob() throws(SystemError) -> SessionWill? {
        let ends = ExitQueue()
        var poller = try SystemPoller()
        defer { poller.close() }
        try poller.add(settings.channel, key: 0, interest: .readable)
        let waker = poller.waker
        _ = try ThreadHandle(name: "children") {
            while true {
                var status: Int32 = 0
                let id = waitpid(-1, &status, 0)
                if id < 0, errno == EINTR { continue }
                ends.add(id < 0 ? nil : (id, status))
                waker.signal()
                if id < 0 { return }
            }
        }
        while true {
            var deadline = machine.deadline
            if machine.isOver {
                // A guard that cannot adopt orphans cannot be sure that the whole job has exited, so it must not close
                // the session.
                guard roster.adoptsOrphans else { return nil }
                switch will.verdict(now: SystemClock.now()) {
                case .wait(let moment): deadline = moment
                case .leave: return nil
                case .close(let will): return will
                }
            }
            try poller.wait(until: deadline)
            for end in ends.take() { perform(ended(end)) }
            for index in 0..<poller.eventCount where poller.event(at: index).key == 0 {
                if !listen() { poller.remove(settings.channel, interest: .readable) }
            }
            perform(machine.tick(now: SystemClock.now()))
        }
    }

    private func ended(_ end: (id: Int32, status: Int32)?) -> [JobMachine.Action] {
        let now = SystemClock.now()
        guard let end else {
            guard roster.adoptsOrphans else { return machine.otherEnded(now: now) }
            will.childrenGone()
            return machine.allExited()
        }
        guard end.id == command else { return machine.otherEnded(now: now) }
        roster.commandEnded()
        let signal = end.status & 0x7F
        return machine.commandEnded(signal == 0 ? .exited(end.status >> 8 & 0xFF) : .signalled(signal), now: now)
    }

    /// Reads and handles the tool's messages. Returns `false` once the socket to the tool is closed or broken.
    private func listen() -> Bool {
        var buffer = [UInt8](repeating: 0, count: 256)
        let result = buffer.withUnsafeMutableBytes { settings.channel.read(into: $0) }
        switch result {
        case .bytes(let count) where count > 0:
            received += buffer[..<count]
            for order in JobMessage.take(from: &received) {
                will.told(order)
                if !machine.isOver { perform(machine.told(order, now: SystemClock.now())) }
            }
            return true
        case .wouldBlock: return true
        // A tool that dies with unread reports resets the connection.
        case .bytes, .failed(.connectionReset): will.toolDied(now: SystemClock.now())
        case .failed: will.channelFailed()
        }
        if !machine.isOver { perform(machine.toolGone(now: SystemClock.now())) }
        return false
    }

    private func perform(_ actions: [JobMachine.Action]) {
        for action in actions {
            switch action {
            case .signal(let number): send(number, isLast: false)
            case .kill: send(SIGKILL, isLast: true)
            case .scan:
                let hasProcesses = roster.hasProcesses(among: ProcessTable.read()) {
                    kill(-$0, 0) == 0 || errno == EPERM
                }
                perform(machine.scanned(hasProcesses: hasProcesses, now: SystemClock.now()))
            // A write error can be ignored, because it means that the tool has died and needs no report.
            case .report(let message): try? settings.channel.writeAll(message.bytes)
            }
        }
    }

    private func send(_ signal: Int32, isLast: Bool) {
        var told: Set<Int32> = []
        // Repeat, to reach processes that the job started after the process table was read.
        for _ in 0..<8 {
            let new = roster.recipients(among: ProcessTable.read(), isLast: isLast).filter { told.insert($0).inserted }
            if new.isEmpty { return }
            for recipient in new { kill(recipient, signal) }
        }
    }
}

/// Passes the exit statuses of children from the reaping thread to the main loop. A `nil` entry means that no child is
/// left.
private final class ExitQueue: Sendable {
    typealias End = (id: Int32, status: Int32)?

    private let ends = Mutex<[End]>([])

    func add(_ end: End) { ends.withLock { $0.append(end) } }

    func take() -> [End] {
        ends.withLock { ends in
            defer { ends = [] }
            return ends
        }
    }
}
