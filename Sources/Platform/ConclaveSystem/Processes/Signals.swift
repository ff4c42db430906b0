import CConclavePlatform
import ConclaveLibC
import Synchronization

/// A signal that a program may want to hear.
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

/// Signals of the process: a handler set by sigaction(2) writes to a pipe, and a thread reads it and calls back.
///
/// The pipe trick works whatever threads exist already and leaves no signal blocked, so that child processes inherit
/// nothing odd. The library uses it only when a program asks for that; see ``ShutdownSignals``.
package enum Signals {
    /// What whoever started this process had made it ignore: `nohup` SIGHUP, a shell what it starts in the background
    /// SIGINT and SIGQUIT. Programs that it starts ignore the same.
    ///
    /// Found out before this process ignores anything itself, which it does by the functions below.
    package static let ignoredAtStart = Set((1..<32).map(Signal.init(rawValue:)).filter(isIgnored))

    /// signal(SIGPIPE, SIG_IGN): writing to a pipe whose reader has gone fails with EPIPE instead of ending the
    /// process.
    package static func ignoreBrokenPipe() { ignore([.brokenPipe]) }

    /// signal(SIG_IGN).
    package static func ignore(_ signals: [Signal]) {
        _ = ignoredAtStart
        for number in signals { signal(number.rawValue, SIG_IGN) }
    }

    /// Calls `handler` for each of these signals, one at a time, on a thread of its own. Later calls for the same
    /// signal replace earlier ones. Signals of one kind that come close together may be told once.
    package static func handle(
        _ signals: [Signal], with handler: @escaping @Sendable (Signal) -> Void
    ) throws(SystemError) {
        try handleWithSource(signals) { signal, _ in handler(signal) }
    }

    /// The same, and tells whether the system itself sent the signal, as it does for a key such as Ctrl-C: then
    /// everybody in the terminal's foreground has got it, not this process alone.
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

    /// Delivers signals as a sequence, which keeps the last 16 signals that nobody has looked at.
    package static func stream(of signals: [Signal]) throws(SystemError) -> AsyncStream<Signal> {
        let (stream, continuation) = AsyncStream.makeStream(of: Signal.self, bufferingPolicy: .bufferingNewest(16))
        try handle(signals) { continuation.yield($0) }
        return stream
    }

    /// Ends this process by a signal, so that whoever waits for it sees which.
    package static func end(by signal: Signal) -> Never {
        restoreDefault([signal])
        conclave_leave_no_core()
        var signals = sigset_t()
        sigemptyset(&signals)
        sigaddset(&signals, signal.rawValue)
        pthread_sigmask(SIG_UNBLOCK, &signals, nil)
        raise(signal.rawValue)
        // Signals that end nobody by default.
        _exit(128 + signal.rawValue)
    }

    /// Gives signals back to the system: the default action, usually the end of the process.
    package static func restoreDefault(_ signals: [Signal]) {
        for number in signals { signal(number.rawValue, SIG_DFL) }
        handlers.withLock { table in
            for signal in signals { table[signal] = nil }
        }
    }

    /// kill(2): sends a signal to a process. `false` if there is none, or it is somebody else's.
    @discardableResult
    package static func send(_ signal: Signal, to processID: Int32) -> Bool {
        ConclaveLibC.kill(processID, signal.rawValue) == 0
    }

    private static func isIgnored(_ signal: Signal) -> Bool {
        var action = sigaction()
        guard sigaction(signal.rawValue, nil, &action) == 0 else { return false }
        #if canImport(Darwin)
        let handler = action.__sigaction_u.__sa_handler
        #elseif canImport(Glibc)
        let handler = action.__sigaction_handler.sa_handler
        #else
        let handler = action.__sa_handler.sa_handler
        #endif
        // SIG_IGN is a number, not a function that could be compared.
        return unsafeBitCast(handler, to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self)
    }

    private static let handlers = Mutex<[Signal: @Sendable (Signal, Bool) -> Void]>([:])
    private static let isReading = Mutex(false)

    private static func startReader() throws(SystemError) {
        try isReading.withLock { isReading throws(SystemError) in
            guard !isReading else { return }
            let pipe = try FileDescriptor.pipe()
            // The reader may block; the handler must not.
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
        // A pipe never divides a write of this size.
        while case .bytes(let count) = withUnsafeMutableBytes(of: &arrival, { pipe.read(into: $0) }), count > 0 {
            let signal = Signal(rawValue: arrival.number)
            handlers.withLock { $0[signal] }?(signal, isFromSystem(signal, origin: arrival.origin))
        }
    }

    private static func isFromSystem(_ signal: Signal, origin: Int32) -> Bool {
        #if canImport(Darwin)
        // Darwin marks keys and kill(2) alike. But the sender of a key's signal is the program that feeds the terminal (Terminal,
        // tmux, sshd), which has no terminal itself, unlike a shell or a script that calls kill(2).
        // Source: xnu, `psignal_internal` in bsd/kern/kern_sig.c.
        guard signal == .interrupt || signal == .quit else { return false }
        return ProcessTable.terminal(of: getpid()) == .foreground && ProcessTable.terminal(of: origin) == .absent
        #else
        // Positive codes are the system's, the others say which call of a process it was.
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

/// Where the signal handler writes.
// SAFETY: It is written under `isReading` before the first handler is installed, and only read afterwards.
nonisolated(unsafe) private var pipeWriteEnd: Int32 = -1

/// Runs between any two instructions of any thread: it may only make calls that the system allows there, and must leave
/// errno as it was. A full pipe drops the signal; thousands of others are then waiting to be told.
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
