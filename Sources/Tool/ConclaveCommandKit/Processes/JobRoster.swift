import ConclaveSystem

/// Whom the guard of a job signals and waits for, by what the system tells of its processes.
///
/// | The system | A job is |
/// |---|---|
/// | lists processes and lets the guard adopt orphans (Linux) | the ``JobTree`` |
/// | does not, and the command has a group of its own | that group |
/// | lists processes only (macOS), and the command is in the tool's group | its descendants in that group, also after their parents have ended |
/// | lists nothing (no `/proc`), and the command is in the tool's group | the command |
///
/// The command always belongs to it until it has ended, whatever a list says.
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
    /// The descendants that were found last time: when their parents have ended, nothing else leads to them.
    private var known: Set<Identity> = []

    /// - Parameters:
    ///   - outerGroup: the process group of the tool.
    ///   - sharesGroup: whether the command was started in that group; else it leads one.
    ///   - adopter: the guard and its session, if it becomes the parent of orphans.
    package init(command: Int32, outerGroup: Int32, sharesGroup: Bool, adopter: (id: Int32, session: Int32)?) {
        self.command = command
        self.outerGroup = outerGroup
        self.sharesGroup = sharesGroup
        self.adopter = adopter
    }

    /// Whether the job is over when the guard has no children.
    package var adoptsOrphans: Bool { adopter != nil }

    /// From now on its id may be somebody else's.
    package mutating func commandEnded() { hasCommandEnded = true }

    /// To whom a signal is sent, as kill(2) wants it: a process, or a group as a negative number. Each program hears it once.
    ///
    /// - Parameters:
    ///   - processes: all that there are; `nil` if the system does not tell.
    ///   - isLast: whether it is SIGKILL.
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

    /// - Parameter groupExists: asks the system whether anybody is in a process group.
    package mutating func isAnybodyLeft(among processes: [ProcessEntry]?, groupExists: (Int32) -> Bool) -> Bool {
        guard hasCommandEnded else { return true }
        if let tree = tree(processes) { return !tree.members.isEmpty }
        return sharesGroup ? !descendants(among: processes).isEmpty : groupExists(command)
    }

    private func tree(_ processes: [ProcessEntry]?) -> JobTree? {
        guard let adopter, let processes else { return nil }
        return JobTree(processes, below: adopter.id, session: adopter.session)
    }

    /// Those in the tool's group, without the command. A nested guard has another group, so its job is left to it.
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
