import ConclaveSystem

/// The processes of a job: all descendants of its guard process, except those that have started their own session
/// (`setsid`, daemons).
///
/// A process group would not be enough, because `timeout` and shells with job control put their children into new
/// groups.
package struct JobTree: Sendable {
    /// All processes of the job, with parents before their children.
    package let members: [ProcessEntry]
    /// The members without the descendants of nested guards. The nested guards themselves are included.
    private let ownMembers: [ProcessEntry]

    /// - Parameters:
    ///   - processes: all processes of the system.
    ///   - guardian: the process id of the guard.
    ///   - session: the session in which the job was started.
    package init(_ processes: [ProcessEntry], below guardian: Int32, session: Int32) {
        var children: [Int32: [ProcessEntry]] = [:]
        for process in processes where process.session == session && !process.isZombie {
            children[process.parent, default: []].append(process)
        }
        var members: [ProcessEntry] = []
        var ownMembers: [ProcessEntry] = []
        var next = (children[guardian] ?? []).map { (process: $0, isOwn: true) }
        while let (process, isOwn) = next.popLast() {
            members.append(process)
            if isOwn { ownMembers.append(process) }
            let isGuard = process.name == JobGuard.name
            // Remove each entry when it is visited. Process ids reused during the listing could otherwise form a cycle.
            next += (children.removeValue(forKey: process.id) ?? []).map { ($0, isOwn && !isGuard) }
        }
        self.members = members
        self.ownMembers = ownMembers
    }

    /// Returns the targets for kill(2): process ids, or negated group ids.
    ///
    /// Whole groups are signalled where possible, so that a process that is just being forked is not missed.
    ///
    /// - Parameters:
    ///   - outerGroup: The tool's process group, which may contain processes that are not part of the job.
    ///   - isLast: Whether the signal is SIGKILL. Other signals skip the jobs of nested guards, because the nested tool
    ///     forwards them itself and some programs exit immediately on a second signal.
    package func recipients(outerGroup: Int32, isLast: Bool) -> [Int32] {
        var seen: Set<Int32> = []
        return (isLast ? members : ownMembers)
            .map { $0.group == outerGroup ? $0.id : -$0.group }
            .filter { seen.insert($0).inserted }
    }
}
