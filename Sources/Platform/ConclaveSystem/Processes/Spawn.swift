import CConclavePlatform
import ConclaveLibC

/// posix_spawnp(3): a new process. It ignores the signals that this one was made to ignore when it was started; all
/// others have their default action and none is blocked.
///
/// Names, arguments and variables are bytes, for not all of them are UTF-8.
package struct Spawn: Sendable {
    /// Which process group the new process is in.
    package enum Group: Sendable {
        case inherited
        /// One that it leads.
        case own
        /// One of the same session that exists.
        case existing(Int32)
    }

    /// Searched in PATH unless it has a slash.
    package var program: [UInt8]
    /// What the program sees, its own name first.
    package var arguments: [[UInt8]]
    /// The whole of it, as `NAME=value`.
    package var environment: [[UInt8]]
    package var group = Group.inherited
    /// What its standard input is instead of this process's.
    package var input: FileDescriptor?
    /// Where its standard output and error go instead; its standard input is empty then.
    package var output: FileDescriptor?
    /// A descriptor that it has under the same number, although it is closed on exec.
    package var shared: FileDescriptor?

    package init(_ program: [UInt8], _ arguments: [[UInt8]], environment: [[UInt8]]) {
        self.program = program
        self.arguments = arguments
        self.environment = environment
    }

    /// Starts it.
    /// - Returns: the process id. Whoever calls has to wait for its end.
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
        // This process blocks and ignores signals for its own purposes; the new one starts without any of that.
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
        // A copy onto itself would still be closed on exec here.
        if let shared { posix_spawn_file_actions_addinherit_np(&actions, shared.rawValue) }
        #else
        // A copy onto itself is not closed on exec.
        if let shared { posix_spawn_file_actions_adddup2(&actions, shared.rawValue, shared.rawValue) }
        #endif

        let name = CStrings([program])
        let arguments = CStrings(arguments)
        let environment = CStrings(environment)
        defer { for strings in [name, arguments, environment] { strings.free() } }
        var processID: pid_t = 0
        let result = posix_spawnp(
            // The only string of `name`, which is never empty.
            &processID, name.pointers[0]!, &actions, &attributes, arguments.pointers, environment.pointers)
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
        let result = conclave_spawn_tied(name.pointers[0], arguments.pointers, environment.pointers, groupID, ignored)
        guard result > 0 else { throw SystemError("execve", errno: Errno(rawValue: -result)) }
        return result
        #else
        return try start()
        #endif
    }
}

/// Texts as C wants them: each ends with a zero byte, the list with a null pointer.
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
