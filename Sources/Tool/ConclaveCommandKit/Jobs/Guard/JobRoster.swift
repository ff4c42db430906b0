import ConclaveSystem

/// Determines which processes a job's guard signals and waits for. The answer depends on what the system supports:
///
/// | The system | A job is |
/// |---|---|
/// | lists processes and lets the guard adopt orphans (Linux) | the ``JobTree`` |
/// | does not, and the command has a group of its own | that group |
/// | lists processes only (macOS), and the command is in the tool's group | its descendants in that group, also after their parents have ended |
/// | lists nothing (no `/proc`), and the command is in the tool's group | the command |
///
/// The command itself always belongs to the job until it exits, even if the process list omits it.
package struct JobRoster: Sendable {
    private struct Identity: Hashable {
        let id: Int32
        let startTime: Int64

        init(_ process: ProcessEntry) { (id, startTime) = (process.id, process.startTime) }
    }

    private let command: Int32
    private let outerGroup: Int32
    private let sharesGroup: Bool
    private let adopter: (id: Int32, session: Int32)?
    private var hasCommandEnded = false
    /// The descendants found by the previous scan. They are remembered because they cannot be traced once their parents
    /// have exited.
    private var known: Set<Identity> = []

    /// - Parameters:
    ///   - outerGroup: The tool's process group.
    ///   - sharesGroup: Whether the command was started in the tool's group instead of leading its own.
    ///   - adopter: The guard's process id and session id, if the guard becomes the parent of orphans.
    package init(command: Int32, outerGroup: Int32, sharesGroup: Bool, adopter: (id: Int32, session: Int32)?) {
        self.command = command
        self.outerGroup = outerGroup
        self.sharesGroup = sharesGroup
        self.adopter = adopter
    }

    /// Whether the job is over when the guard has no children.
    package var adoptsOrphans: Bool { adopter != nil }

    /// Records that the command has exited. Its process id may now be reused, so it must not be signalled.
    package mutating func commandEnded() { hasCommandEnded = true }

    /// Returns the targets for kill(2): process ids, or negated group ids. Each process is covered exactly once.
    ///
    /// - Parameters:
    ///   - processes: All processes of the system, or `nil` if they cannot be listed.
    ///   - isLast: Whether the signal is SIGKILL.
    package mutating func recipients(among processes: [ProcessEntry]?, isLast: Bool) -> [Int32] {
        let own = sharesGroup ? command : -command
        if let tree = tree(processes) {
            let found = tree.recipients(outerGroup: outerGroup, isLast: isLast)
            let isCovered = hasCommandEnded || found.contains(own) || tree.members.contains { $0.id == command }
            return isCovered ? found : found + [own]
        }
        guard sharesGroup else { return [own] }
        return (hasCommandEnded ? [] : [own]) + descendants(among: processes)
    }

    /// - Parameter groupExists: Returns whether a process group still has members.
    package mutating func hasProcesses(among processes: [ProcessEntry]?, groupExists: (Int32) -> Bool) -> Bool {
        guard hasCommandEnded else { return true }
        if let tree = tree(processes) { return !tree.members.isEmpty }
        return sharesGroup ? !descendants(among: processes).isEmpty : groupExists(command)
    }

    private func tree(_ processes: [ProcessEntry]?) -> JobTree? {
        guard let adopter, let processes else { return nil }
        return JobTree(processes, below: adopter.id, session: adopter.session)
    }

    /// Returns the command's descendants in the tool's process group. A nested guard runs in another group, so its job
    /// is left for that guard to handle.
    private mutating func descendants(among processes: [ProcessEntry]?) -> [Int32] {
        guard let processes else { return [] }
        let group = processes.filter { $0.group == outerGroup && !$0.isZombie }
        var parents = Set(group.filter { known.contains(Identity($0)) }.map(\.id))
        if !hasCommandEnded { parents.insert(command) }
        while let child = group.first(where: { parents.contains($0.parent) && !parents.contains($0.id) }) {
            parents.insert(child.id)
        }
        let found = group.filter { parents.contains($0.id) && (hasCommandEnded || $0.id != command) }
        known = Set(found.map(Identity.init))
        return found.map(\.id)
    }
}
