import ConclaveSystem

/// A launcher that asks the kernel to send SIGTERM when its parent dies, and then executes a command in its own place.
///
/// Without it, a tool that is killed (`kill -9`, out of memory) would leave the command running. The signal reaches
/// only the command, not its children. Only Linux has such a signal; on macOS, the servers of `conclave quorum` watch
/// their parent themselves (see ``ToolProcess``).
package enum GuardedExec {
    package static let name = "--exec-guarded"

    /// Runs the wrapper if `words` consists of ``name``, the parent's process id, the program's path and its arguments.
    ///
    /// - Returns: The exit status if the command cannot be run, or `nil` if `words` is a different command line.
    package static func run(_ words: [String]) -> Int32? {
        guard words.count >= 4, words[0] == name, let parent = Int32(words[1]) else { return nil }
        ParentProcess.signalOnExit(with: .terminate)
        // The parent may have died before the request above took effect.
        guard ParentProcess.id == parent else { return ExitCode.signal(Signal.terminate.rawValue) }
        let reason = ParentProcess.become(words[2], words[3...])
        try? FileDescriptor.standardError.writeAll(Array("conclave: cannot run \(words[2]): \(reason)\n".utf8))
        return ExitCode.notExecutable
    }
}
