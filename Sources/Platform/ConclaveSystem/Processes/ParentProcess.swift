import CConclavePlatform
import ConclaveLibC

/// The process that started this one.
package enum ParentProcess {
    /// The parent's process id. It changes when the parent dies and another process adopts this one.
    package static var id: Int32 { getppid() }

    /// Asks Linux to send this process a signal when the thread that started it ends (PR_SET_PDEATHSIG). The setting
    /// survives execve(2), unless the new program changes its user. Does nothing on other systems.
    package static func signalOnExit(with signal: Signal) {
        #if os(Linux)
        _ = conclave_end_with_parent(signal.rawValue)
        #endif
    }

    /// Calls `action` once, on a new thread, soon after `parent` has stopped being the parent of this process.
    ///
    /// This replaces the parent-death signal on systems that lack it. It polls five times a second.
    /// - Parameter currentParent: replaced by tests.
    package static func onExit(
        of parent: Int32, currentParent: @escaping @Sendable () -> Int32 = { id },
        _ action: @escaping @Sendable () -> Void
    ) throws(SystemError) {
        _ = try ThreadHandle(name: "parent") {
            while currentParent() == parent { ThreadHandle.pause(milliseconds: 200) }
            action()
        }
    }

    /// Makes this process the new parent of its orphaned descendants (PR_SET_CHILD_SUBREAPER). Returns `false` on
    /// systems other than Linux, where orphans always become children of process 1.
    @discardableResult
    package static func adoptOrphans() -> Bool {
        #if os(Linux)
        conclave_adopt_orphans() == 0
        #else
        false
        #endif
    }

    /// execv(2): replaces this process by a program. Returns only if that fails.
    package static func become(_ path: String, _ words: some Sequence<String>) -> Errno {
        var arguments = words.map { strdup($0) } + [nil]
        execv(path, &arguments)
        return Errno.current
    }
}
