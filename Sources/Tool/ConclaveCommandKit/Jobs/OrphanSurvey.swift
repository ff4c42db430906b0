import ConclaveSystem

/// What the tool can see of a job whose guard has died. A job whose state is unknown counts as running.
package struct OrphanSurvey: Equatable, Sendable {
    /// The targets for SIGKILL, as kill(2) takes them: a process, or a group as a negative number.
    package let recipients: [Int32]
    /// Whether this survey finds that nothing of the job is left.
    package let isOver: Bool

    /// Surveys a tool that adopts orphans, so that whatever is left of the job is among its descendants.
    ///
    /// - Parameters:
    ///   - spared: the tool's children that do not belong to the job.
    ///   - hasChildren: whether the kernel knows of any child. The table may hide the processes of other users.
    package init(_ processes: [ProcessEntry], below tool: ProcessEntry, spared: Set<Int32>, hasChildren: Bool) {
        let tree = JobTree(processes.filter { !spared.contains($0.id) }, below: tool.id, session: tool.session)
        let hasHiddenChild = hasChildren && !processes.contains { $0.parent == tool.id }
        recipients = tree.recipients(outerGroup: tool.group, isLast: true)
        isOver = tree.members.isEmpty && !hasHiddenChild
    }

    /// Surveys a system on which the tool cannot list the job's processes.
    ///
    /// - Parameters:
    ///   - group: the command's own process group, if it has one, and whether that group still has members.
    ///   - hasChildren: whether the tool has any child; `nil` if it does not adopt orphans.
    package init(group: (id: Int32, exists: Bool)?, hasChildren: Bool?) {
        recipients = group.flatMap { $0.exists ? [-$0.id] : nil } ?? []
        // Without adoption, the manual defines a job as its process group.
        isOver = (hasChildren ?? group?.exists) == false
    }
}
