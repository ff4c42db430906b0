import CConclavePlatform
import ConclaveLibC
import Synchronization

/// The settings for starting a process with posix_spawnp(3). The child ignores the signals that were ignored when this
/// process started. All other signals have their default action, and none is blocked.
///
/// Names, arguments and variables are bytes, because they need not be valid UTF-8.
package struct Spawn: Sendable {
    /// Which process group the new process is in.
    package enum Group: Sendable {
        case inherited
        /// A new group that the child leads.
        case own
        /// An existing group in the same session.
        case existing(Int32)
    }

    /// The program to run. A name without a slash is searched for in PATH.
    package var program: [UInt8]
    /// The child's `argv`, starting with the program's name.
    package var arguments: [[UInt8]]
    /// The child's complete environment, as `NAME=value` entries.
    package var environment: [[UInt8]]
    package var group = Group.inherited
    /// The child's standard input, or `nil` to inherit it.
    package var input: FileDescriptor?
    /// If set, receives the child's standard output and error. Standard input is then /dev/null.
    package var output: FileDescriptor?
    /// A descriptor that the child inherits under the same number, even though it is marked close-on-exec.
    package var shared: FileDescriptor?

    /// Held while a process is being started, and while a new descriptor is not yet marked close-on-exec.
    ///
    /// Darwin's `POSIX_SPAWN_CLOEXEC_DEFAULT` is no substitute, because it would also close the descriptors that the
    /// user's shell passes to a job, such as `3>file`.
    static let lock = Mutex(())

    package init(_ program: [UInt8], _ arguments: [[UInt8]], environment: [[UInt8]]) {
        self.program = program
        self.arguments = arguments
        self.environment = environment
    }

    /// Starts the process.
    /// - Returns: the process id. The caller must eventually reap the child.
    package func start() throws(SystemError) -> Int32 {
        #if canImport(Darwin)
        var attributes: posix_spawnattr_t?
        var actions: posix_spawn_file_actions_t?
        #else
        var attributes = posix_spawnattr_t()
        var actions = posix_spawn_file_actions_t()
        #endif
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        // The child must not inherit the signals that this process has blocked or ignored for its own purposes.
        var none = sigset_t()
        sigemptyset(&none)
        posix_spawnattr_setsigmask(&attributes, &none)
        var reset = sigset_t()
        sigfillset(&reset)
        for signal in Signals.ignoredAtStart { sigdelset(&reset, signal.rawValue) }
        posix_spawnattr_setsigdefault(&attributes, &reset)
        var flags = Int32(POSIX_SPAWN_SETSIGMASK) | Int32(POSIX_SPAWN_SETSIGDEF)
        switch group {
        case .inherited: break
        case .own:
            posix_spawnattr_setpgroup(&attributes, 0)
            flags |= Int32(POSIX_SPAWN_SETPGROUP)
        case .existing(let id):
            posix_spawnattr_setpgroup(&attributes, id)
            flags |= Int32(POSIX_SPAWN_SETPGROUP)
        }
        posix_spawnattr_setflags(&attributes, Int16(flags))

        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        if let input { posix_spawn_file_actions_adddup2(&actions, input.rawValue, 0) }
        if let output {
            posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)
            posix_spawn_file_actions_adddup2(&actions, output.rawValue, 1)
            posix_spawn_file_actions_adddup2(&actions, output.rawValue, 2)
        }
        #if canImport(Darwin)
        // On Darwin, duplicating a descriptor onto itself would not clear its close-on-exec flag.
        if let shared { posix_spawn_file_actions_addinherit_np(&actions, shared.rawValue) }
        #else
        // Duplicating a descriptor onto itself clears its close-on-exec flag in the child.
        if let shared { posix_spawn_file_actions_adddup2(&actions, shared.rawValue, shared.rawValue) }
        #endif

        let name = CStrings([program])
        let arguments = CStrings(arguments)
        let environment = CStrings(environment)
        defer { for strings in [name, arguments, environment] { strings.free() } }
        var processID: pid_t = 0
        let result = Self.lock.withLock { _ in
            posix_spawnp(
                // `name` holds exactly one string, so its first pointer is not null.
                &processID, name.pointers[0]!, &actions, &attributes, arguments.pointers, environment.pointers)
        }
        guard result == 0 else { throw SystemError("posix_spawn", errno: Errno(rawValue: result)) }
        return processID
    }

    /// Starts the program so that, on Linux, it gets SIGKILL when the calling thread ends or this process dies.
    ///
    /// The kernel forgets that for a program that changes its user. ``program`` must be a path, and no descriptor can
    /// be redirected.
    package func startTiedToThisThread() throws(SystemError) -> Int32 {
        precondition(input == nil && output == nil && shared == nil, "a tied program inherits its descriptors")
        #if os(Linux)
        let (name, arguments, environment) = (CStrings([program]), CStrings(arguments), CStrings(environment))
        defer { for strings in [name, arguments, environment] { strings.free() } }
        let groupID: Int32 =
            switch group {
            case .inherited: getpgrp()
            case .own: 0
            case .existing(let id): id
            }
        let ignored = Signals.ignoredAtStart.reduce(UInt32(0)) { $0 | UInt32(1) << $1.rawValue }
        let result = Self.lock.withLock { _ in
            conclave_spawn_tied(name.pointers[0], arguments.pointers, environment.pointers, groupID, ignored)
        }
        guard result > 0 else { throw SystemError("execve", errno: Errno(rawValue: -result)) }
        return result
        #else
        return try start()
        #endif
    }
}

/// A null-terminated array of C strings, as used for `argv`.
private struct CStrings {
    let pointers: [UnsafeMutablePointer<CChar>?]

    init(_ texts: [[UInt8]]) {
        pointers =
            texts.map { text in
                let copy = UnsafeMutablePointer<CChar>.allocate(capacity: text.count + 1)
                for (index, byte) in text.enumerated() { copy[index] = CChar(bitPattern: byte) }
                copy[text.count] = 0
                return copy
            } + [nil]
    }

    func free() { for pointer in pointers { pointer?.deallocate() } }
}
