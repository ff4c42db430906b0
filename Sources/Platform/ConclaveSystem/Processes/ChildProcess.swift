import ConclaveLibC
import Synchronization

/// How a process ended.
package enum ExitStatus: Equatable, Sendable {
    case exited(code: Int32)
    case signalled(Signal)
}

/// A child process that a dedicated thread starts and waits for.
///
/// Linux sends the parent-death signal (``ParentProcess/signalOnExit(with:)``) when the starting thread ends, so that thread
/// must live as long as the child.
///
/// The child inherits standard input, output and error and the working directory, but no descriptor that Conclave
/// opened. ``Spawn`` describes its signal settings.
package final class ChildProcess: Sendable {
    private struct State {
        var status: ExitStatus?
        var waiters: [CheckedContinuation<ExitStatus, Never>] = []
    }

    /// The state that the waiting thread shares with the users of this object.
    private final class Outcome: Sendable {
        let state = Mutex(State())
    }

    package let processID: Int32
    /// The child leads a process group of its own, and signals go to the whole group.
    package let hasOwnGroup: Bool
    private let outcome = Outcome()

    /// Starts a program, searched in PATH unless its name has a slash.
    ///
    /// - Parameter arguments: the program followed by its arguments. Must not be empty.
    /// - Parameter environment: variables to add to or replace in this process's environment; `nil` removes a variable.
    /// - Parameter ownGroup: gives the child a new process group, so that ``signal(_:)`` also reaches its descendants.
    ///   Do not use this for programs that read from a terminal, because the system stops a background group that
    ///   reads.
    /// - Parameter output: receives the child's standard output and error; standard input is then /dev/null. The caller
    ///   must still close this descriptor.
    package init(
        _ arguments: [String], environment: [String: String?] = [:], ownGroup: Bool = false,
        output: FileDescriptor? = nil
    ) throws(SystemError) {
        guard let program = arguments.first, !program.isEmpty else { throw SystemError("posix_spawn", errno: .invalid) }
        hasOwnGroup = ownGroup
        let started = BlockingQueue<Result<Int32, SystemError>>(limit: 1)
        _ = try ThreadHandle(name: "child") { [outcome] in
            let result = Result { () throws(SystemError) in
                var variables = ProcessEnvironment.all
                for (name, value) in environment { variables[name] = value }
                var spawn = Spawn(
                    Array(program.utf8), arguments.map { Array($0.utf8) },
                    environment: ProcessEnvironment.entries(of: variables))
                spawn.group = ownGroup ? .own : .inherited
                spawn.output = output
                return try spawn.start()
            }
            started.send(result)
            if case .success(let processID) = result { Self.reap(processID, outcome) }
        }
        // Blocking here is acceptable, because starting a process takes about a millisecond.
        guard let result = started.receive().first else { preconditionFailure("the queue is never closed") }
        processID = try result.get()
    }

    /// The child's exit status, or `nil` while it runs.
    package var status: ExitStatus? { outcome.state.withLock { $0.status } }

    /// Waits until the child has ended, ignoring cancellation. To end the wait sooner, send the child a signal.
    package func wait() async -> ExitStatus {
        await withCheckedContinuation { waiter in
            let status = outcome.state.withLock { state in
                if state.status == nil { state.waiters.append(waiter) }
                return state.status
            }
            if let status { waiter.resume(returning: status) }
        }
    }

    /// Sends a signal to the child, or to its process group if it leads one. Returns `false` if the child has ended, so
    /// a process that has reused the id is never signalled.
    @discardableResult
    package func signal(_ signal: Signal) -> Bool {
        // The child is reaped only under this lock, so its process id cannot be reused while the signal is sent.
        outcome.state.withLock { state in
            guard state.status == nil else { return false }
            return Signals.send(signal, to: hasOwnGroup ? -processID : processID)
        }
    }

    private static func reap(_ processID: Int32, _ outcome: Outcome) {
        var info = siginfo_t()
        // Wait without reaping the child, so that its process id stays reserved until the lock is held.
        while waitid(P_PID, id_t(processID), &info, WEXITED | WNOWAIT) == 0
            ? info.si_code == CLD_STOPPED : errno == EINTR
        {
            // Darwin also reports a child that is merely stopped. Reaping it would block with the lock held, and then
            // no signal could resume it. Source: xnu, `waitid_nocancel` and the kernel's value of `WSTOPPED`.
            ThreadHandle.pause(milliseconds: 20)
        }
        let (status, waiters) = outcome.state.withLock { state in
            var number: Int32 = 0
            while waitpid(processID, &number, 0) < 0, errno == EINTR {}
            let status = decode(number)
            state.status = status
            let waiters = state.waiters
            state.waiters = []
            return (status, waiters)
        }
        for waiter in waiters { waiter.resume(returning: status) }
    }

    /// Decodes a wait status as the C macros do: the low seven bits are the signal, and the next byte is the exit code.
    private static func decode(_ number: Int32) -> ExitStatus {
        let signal = number & 0x7F
        return signal == 0 ? .exited(code: (number >> 8) & 0xFF) : .signalled(Signal(rawValue: signal))
    }
}
