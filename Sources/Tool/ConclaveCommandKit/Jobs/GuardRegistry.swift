import ConclaveLibC
import ConclaveSystem
import Synchronization

/// Starts the guard processes that supervise this tool's jobs, and kills the processes that a dead guard leaves behind.
///
/// On Linux the tool is a subreaper, like each ``JobGuard``. If a guard dies, its job's processes therefore become the
/// tool's children, and can be told from the guards that still run.
enum GuardRegistry {
    private struct State {
        /// Whether this process has become a subreaper, or `nil` until the first guard is started.
        var adoptsOrphans: Bool?
        /// The children that must not be killed as orphans: the running guards, and children from before the process
        /// executed the tool, such as a `tee`.
        var spared: Set<Int32> = []
    }

    private static let state = Mutex(State())

    /// Starts a guard.
    /// - Parameter isOwnProgram: whether this process is the tool. A test process that calls the tool's code must not
    ///   become a subreaper, because it has other children.
    /// - Returns: the guard's process id.
    static func start(_ spawn: Spawn, isOwnProgram: Bool) throws(SystemError) -> Int32 {
        // The lock keeps a concurrent `killOrphans` from mistaking the new guard for an orphan.
        try state.withLock { state throws(SystemError) in
            if state.adoptsOrphans == nil { state.adoptsOrphans = isOwnProgram && beginAdopting(&state.spared) }
            let id = try spawn.start()
            state.spared.insert(id)
            return id
        }
    }

    /// Blocks until a guard has exited. By then, the kernel has reparented the guard's children.
    static func waitForEnd(of id: Int32) {
        while waitpid(id, nil, 0) < 0, errno == EINTR {}
        state.withLock { _ = $0.spared.remove(id) }
    }

    /// Sends SIGKILL to everything that a dead guard has left.
    ///
    /// - Parameter group: the command's own process group, if it has one.
    /// - Returns: whether nothing was left.
    static func killOrphans(group: Int32?) -> Bool {
        state.withLock { state in
            let hasChildren = state.adoptsOrphans == true ? hasChildren() : nil
            let survey: OrphanSurvey
            if let hasChildren, let table = ProcessTable.read(), let tool = table.first(where: { $0.id == getpid() }) {
                survey = OrphanSurvey(table, below: tool, spared: state.spared, hasChildren: hasChildren)
            } else {
                survey = OrphanSurvey(
                    group: group.map { ($0, kill(-$0, 0) == 0 || errno == EPERM) }, hasChildren: hasChildren)
            }
            for recipient in survey.recipients { kill(recipient, SIGKILL) }
            return survey.isOver
        }
    }

    private static func beginAdopting(_ spared: inout Set<Int32>) -> Bool {
        guard ParentProcess.adoptOrphans() else { return false }
        // The daemons that jobs leave become children too. While SIGCHLD is ignored, they leave no zombies.
        Signals.ignore([Signal(rawValue: SIGCHLD)])
        if hasChildren() { spared = Set((ProcessTable.read() ?? []).filter { $0.parent == getpid() }.map(\.id)) }
        return true
    }

    private static func hasChildren() -> Bool { waitpid(-1, nil, WNOHANG) >= 0 || errno != ECHILD }
}
