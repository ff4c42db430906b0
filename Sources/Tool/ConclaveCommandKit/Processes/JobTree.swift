import ConclaveSystem

/// The programs of a job: everything that its guard has started, directly or not, but for what has begun a session of
/// its own (`setsid`, daemons).
///
/// A process group would not do: `timeout` and shells with job control give what they start groups of its own.
package struct JobTree: Sendable {
    /// Parents before their children.
    package let members: [ProcessEntry]
    /// The same without what other guards look after, with these guards.
    private let ownMembers: [ProcessEntry]

    /// - Parameters:
    ///   - processes: all that there are.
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
            // Each process has one parent; taken out, for lists that were made while numbers were used anew.
            next += (children.removeValue(forKey: process.id) ?? []).map { ($0, isOwn && !isGuard) }
        }
        self.members = members
        self.ownMembers = ownMembers
    }

    /// To whom a signal is sent, as kill(2) wants it: a process, or a group as a negative number.
    ///
    /// Groups are told as a whole, so that no program slips through that is being started.
    ///
    /// - Parameters:
    ///   - outerGroup: the group of the tool, in which there may be programs that are not of the job.
    ///   - isLast: whether it is SIGKILL. Any other signal does not go to what a guard below looks after: the tool that
    ///     it belongs to hears the signal and passes it on, and some programs take a second one for impatience.
    package func recipients(outerGroup: Int32, isLast: Bool) -> [Int32] {
        var seen: Set<Int32> = []
        return (isLast ? members : ownMembers)
            .map { $0.group == outerGroup ? $0.id : -$0.group }
            .filter { seen.insert($0).inserted }
    }
}
