import ConclaveSystem

/// An exec wrapper between this tool and a command that it runs. It asks the kernel to terminate the process when the
/// tool dies, and then executes the command.
///
/// Without the wrapper, killing the tool (`kill -9`, out of memory) would leave the command running while another
/// client takes its lock. This works only on Linux (see ``ParentProcess/endWithIt(by:)``); elsewhere the command runs
/// unprotected. The signal reaches the command itself, but not its child processes.
package enum GuardedExec {
    package static let name = "--exec-guarded"

    /// Runs the wrapper if `words` consists of ``name``, the parent's process id, the program's path and its arguments.
    ///
    /// - Returns: The exit status if the command cannot be run, or `nil` if `words` is a different command line.
    package static func run(_ words: [String]) -> Int32? {
        guard words.count >= 4, words[0] == name, let parent = Int32(words[1]) else { return nil }
        ParentProcess.endWithIt(by: .terminate)
        // The parent may have died before the request above took effect.
        guard ParentProcess.id == parent else { return ExitCode.signal(Signal.terminate.rawValue) }
        let reason = ParentProcess.become(words[2], words[3...])
        try? FileDescriptor.standardError.writeAll(Array("conclave: cannot run \(words[2]): \(reason)\n".utf8))
        return ExitCode.notExecutable
    }
}
