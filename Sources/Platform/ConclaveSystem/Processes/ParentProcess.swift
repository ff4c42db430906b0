import CConclavePlatform
import ConclaveLibC

/// The process that started this one.
package enum ParentProcess {
    /// getppid(2). Another process takes its place when it dies.
    package static var id: Int32 { getppid() }

    /// prctl(PR_SET_PDEATHSIG): this process gets a signal when the thread that started it ends, also after execve(2),
    /// except for programs that change their user. Linux only; elsewhere nothing happens.
    package static func endWithIt(by signal: Signal) {
        #if os(Linux)
        _ = conclave_end_with_parent(signal.rawValue)
        #endif
    }

    /// prctl(PR_SET_CHILD_SUBREAPER): makes this process the parent of its descendants whose own parents end. `false`
    /// where there is no such thing: everywhere but on Linux they become children of the first process.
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
