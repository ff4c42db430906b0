import CConclavePlatform
import ConclaveLibC
import Synchronization

/// A POSIX signal number.
package struct Signal: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
    package let rawValue: Int32

    package init(rawValue: Int32) { self.rawValue = rawValue }

    package static let hangUp = Signal(rawValue: SIGHUP)
    package static let interrupt = Signal(rawValue: SIGINT)
    package static let quit = Signal(rawValue: SIGQUIT)
    package static let terminate = Signal(rawValue: SIGTERM)
    package static let kill = Signal(rawValue: SIGKILL)
    package static let stop = Signal(rawValue: SIGSTOP)
    package static let resume = Signal(rawValue: SIGCONT)
    package static let brokenPipe = Signal(rawValue: SIGPIPE)
    package static let fileTooLarge = Signal(rawValue: SIGXFSZ)
    package static let user1 = Signal(rawValue: SIGUSR1)
    package static let user2 = Signal(rawValue: SIGUSR2)
    package static let windowChanged = Signal(rawValue: SIGWINCH)

    package var description: String {
        let names: [Signal: String] = [
            .hangUp: "SIGHUP", .interrupt: "SIGINT", .quit: "SIGQUIT", .terminate: "SIGTERM", .kill: "SIGKILL",
            .stop: "SIGSTOP", .resume: "SIGCONT", .brokenPipe: "SIGPIPE", .user1: "SIGUSR1", .user2: "SIGUSR2",
            .windowChanged: "SIGWINCH",
        ]
        return names[self] ?? "signal \(rawValue)"
    }
}

/// Signal handling by the self-pipe trick: the signal handler writes to a pipe, and a thread reads the pipe and runs
/// the callbacks.
///
/// This works regardless of which threads already exist, and it blocks no signal, so child processes inherit a normal
/// signal mask. The library installs handlers only if the application asks for them; see ``ShutdownSignals``.
package enum Signals {
    /// The signals that were already ignored when this process started: SIGHUP under `nohup`, or SIGINT and SIGQUIT in
    /// a shell's background job. Child processes ignore the same signals.
    ///
    /// The functions below evaluate this lazy property before they change any signal's action.
    package static let ignoredAtStart = Set((1..<32).map(Signal.init(rawValue:)).filter(isIgnored))

    /// signal(SIGPIPE, SIG_IGN): writing to a pipe whose reader has gone fails with EPIPE instead of ending the
    /// process.
    package static func ignoreBrokenPipe() { ignore([.brokenPipe]) }

    /// Makes the process ignore these signals.
    package static func ignore(_ signals: [Signal]) {
        _ = ignoredAtStart
        for number in signals { signal(number.rawValue, SIG_IGN) }
    }

    /// Blocks signals in the calling thread and in the threads that it starts later. Other threads are not affected.
    package static func blockInThisThread(_ signals: [Signal]) {
        var mask = sigset_t()
        sigemptyset(&mask)
        for signal in signals { sigaddset(&mask, signal.rawValue) }
        pthread_sigmask(SIG_BLOCK, &mask, nil)
    }

    /// Calls `handler` for each of these signals, one at a time, on a dedicated thread. A later call for the same
    /// signal replaces the handler. Repeats of a signal in quick succession may be delivered only once.
    package static func handle(
        _ signals: [Signal], with handler: @escaping @Sendable (Signal) -> Void
    ) throws(SystemError) {
        try handleWithSource(signals) { signal, _ in handler(signal) }
    }

    /// Like ``handle(_:with:)``, but also reports whether the kernel sent the signal, as it does for Ctrl-C. In that
    /// case the terminal's whole foreground process group has received the signal.
    package static func handleWithSource(
        _ signals: [Signal], with handler: @escaping @Sendable (Signal, _ isFromSystem: Bool) -> Void
    ) throws(SystemError) {
        _ = ignoredAtStart
        try startReader()
        handlers.withLock { table in
            for signal in signals { table[signal] = handler }
        }
        for signal in signals {
            var action = sigaction()
            action.sa_flags = SA_RESTART | Int32(truncatingIfNeeded: SA_SIGINFO)
            sigemptyset(&action.sa_mask)
            #if canImport(Darwin)
            action.__sigaction_u.__sa_sigaction = writeToPipe
            #elseif canImport(Glibc)
            action.__sigaction_handler.sa_sigaction = writeToPipe
            #else
            action.__sa_handler.sa_sigaction = writeToPipe
            #endif
            guard sigaction(signal.rawValue, &action, nil) == 0 else { throw SystemError("sigaction(\(signal))") }
        }
    }

    /// Remembers how a signal is handled now, and returns a function that restores that.
    static func saveAction(of signal: Signal) -> @Sendable () -> Void {
        var action = sigaction()
        sigaction(signal.rawValue, nil, &action)
        let (bytes, handler) = (withUnsafeBytes(of: action) { Array($0) }, handlers.withLock { $0[signal] })
        return {
            var action = sigaction()
            withUnsafeMutableBytes(of: &action) { $0.copyBytes(from: bytes) }
            sigaction(signal.rawValue, &action, nil)
            handlers.withLock { $0[signal] = handler }
        }
    }

    /// Delivers signals as an asynchronous sequence that buffers the 16 newest.
    package static func stream(of signals: [Signal]) throws(SystemError) -> AsyncStream<Signal> {
        let (stream, continuation) = AsyncStream.makeStream(of: Signal.self, bufferingPolicy: .bufferingNewest(16))
        try handle(signals) { continuation.yield($0) }
        return stream
    }

    /// Terminates this process with a signal, so that its parent sees that signal in the exit status.
    package static func end(by signal: Signal) -> Never {
        restoreDefault([signal])
        conclave_leave_no_core()
        var signals = sigset_t()
        sigemptyset(&signals)
        sigaddset(&signals, signal.rawValue)
        pthread_sigmask(SIG_UNBLOCK, &signals, nil)
        raise(signal.rawValue)
        #if canImport(Darwin)
        // On a thread of Swift's pool, raise(3) signals the process, and another thread needs time to act on the signal.
        // Source: Libc, gen/raise.c; xnu, `get_signalthread`.
        ThreadHandle.pause(milliseconds: 1_000)
        #endif
        // Reached only if the signal has not terminated the process. Exit with the status that shells use for it.
        _exit(128 + signal.rawValue)
    }

    /// Restores the default action of these signals, which usually terminates the process.
    package static func restoreDefault(_ signals: [Signal]) {
        for number in signals { signal(number.rawValue, SIG_DFL) }
        handlers.withLock { table in
            for signal in signals { table[signal] = nil }
        }
    }

    /// Sends a signal to a process. Returns `false` if the process does not exist or belongs to another user.
    @discardableResult
    package static func send(_ signal: Signal, to processID: Int32) -> Bool {
        ConclaveLibC.kill(processID, signal.rawValue) == 0
    }

    private static func isIgnored(_ signal: Signal) -> Bool {
        handlerAddress(of: signal) == unsafeBitCast(SIG_IGN, to: Int.self)
    }

    /// The address of a signal's handler, which is 0 for the default action. Swift cannot compare function pointers.
    static func handlerAddress(of signal: Signal) -> Int {
        var action = sigaction()
        guard sigaction(signal.rawValue, nil, &action) == 0 else { return 0 }
        #if canImport(Darwin)
        let handler = action.__sigaction_u.__sa_handler
        #elseif canImport(Glibc)
        let handler = action.__sigaction_handler.sa_handler
        #else
        let handler = action.__sa_handler.sa_handler
        #endif
        return unsafeBitCast(handler, to: Int.self)
    }

    private static let handlers = Mutex<[Signal: @Sendable (Signal, Bool) -> Void]>([:])
    private static let isReading = Mutex(false)

    private static func startReader() throws(SystemError) {
        try isReading.withLock { isReading throws(SystemError) in
            guard !isReading else { return }
            let pipe = try FileDescriptor.pipe()
            // Only the read end blocks, because the signal handler must never block on the write end.
            try pipe.read.setNonBlocking(false)
            // Set before the first handler is installed, and never again.
            pipeWriteEnd = pipe.write.rawValue
            let readEnd = pipe.read
            _ = try ThreadHandle(name: "signals") { read(from: readEnd) }
            isReading = true
        }
    }

    private static func read(from pipe: FileDescriptor) {
        var arrival = Arrival(number: 0, origin: 0)
        // Pipe writes of this size are atomic, so each read returns a whole record.
        while case .bytes(let count) = withUnsafeMutableBytes(of: &arrival, { pipe.read(into: $0) }), count > 0 {
            let signal = Signal(rawValue: arrival.number)
            handlers.withLock { $0[signal] }?(signal, isFromSystem(signal, origin: arrival.origin))
        }
    }

    private static func isFromSystem(_ signal: Signal, origin: Int32) -> Bool {
        #if canImport(Darwin)
        // Darwin does not distinguish keyboard signals from kill(2). But it names the program that feeds the terminal
        // (Terminal, tmux, sshd) as the sender of a keyboard signal. That program has no controlling terminal, unlike a
        // shell or script that calls kill(2).
        // Source: xnu, `psignal_internal` in bsd/kern/kern_sig.c.
        guard signal == .interrupt || signal == .quit else { return false }
        return ProcessTable.terminal(of: getpid()) == .foreground && ProcessTable.terminal(of: origin) == .absent
        #else
        // A positive `si_code` means that the kernel sent the signal. Other values mean that a process did.
        return origin > 0
        #endif
    }
}

/// What the signal handler writes to the pipe.
private struct Arrival {
    var number: Int32
    /// `si_pid` on Darwin, `si_code` elsewhere.
    var origin: Int32
}

/// The write end of the pipe, for the signal handler.
// SAFETY: It is written under `isReading` before the first handler is installed, and only read afterwards.
nonisolated(unsafe) private var pipeWriteEnd: Int32 = -1

/// The signal handler. It can interrupt any thread, so it may make only async-signal-safe calls and must preserve
/// errno. If the pipe is full, the signal is dropped; thousands of signals are then already waiting.
private func writeToPipe(
    _ number: Int32, _ information: UnsafeMutablePointer<siginfo_t>?, _ context: UnsafeMutableRawPointer?
) {
    let saved = errno
    #if canImport(Darwin)
    var arrival = Arrival(number: number, origin: information?.pointee.si_pid ?? 0)
    #else
    var arrival = Arrival(number: number, origin: information?.pointee.si_code ?? 0)
    #endif
    _ = write(pipeWriteEnd, &arrival, MemoryLayout<Arrival>.size)
    errno = saved
}
