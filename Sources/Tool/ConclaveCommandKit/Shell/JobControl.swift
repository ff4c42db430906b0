import ConclaveLibC

/// Suspends the process, as Ctrl-Z does in a shell.
enum JobControl {
    /// Stops this process and the rest of its process group, such as a pipeline. Returns when the process is resumed.
    ///
    /// A signal to the group could reach this process on any thread and with a delay. So this process ignores the
    /// group's SIGTSTP, and stops itself with SIGSTOP, which cannot be blocked.
    static func stop() {
        signal(SIGTSTP, SIG_IGN)
        kill(0, SIGTSTP)
        signal(SIGTSTP, SIG_DFL)
        raise(SIGSTOP)
    }
}
