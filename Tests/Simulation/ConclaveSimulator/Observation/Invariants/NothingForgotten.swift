/// Durable data survives a crash, and no truncation leaves a committed transaction on fewer disks than a quorum.
///
/// A server may truncate a transaction that a quorum has without it. For example, a server that returns while its
/// leader commits with the others truncates transactions that it is sent again at once, and its acknowledgement counts
/// only after that. At every moment, the disks of a quorum hold everything that is committed.
///
/// Source: "CommittedLogMonotonicity" of the ZAB specifications; broken by ZOOKEEPER-1156, 1489, 3642.
struct NothingForgotten: Invariant {
    static let name = "durable and committed data is never lost"

    mutating func check(_ step: ClusterView.Step, _ view: ClusterView) -> String? {
        let before = step.before.durable
        switch step.observation {
        case .recovered(let zxid):
            guard let place = step.place else { return "a start found \(zxid), which nobody ever logged" }
            return view.tree.contains(before, in: place)
                ? nil : "a start found a history up to \(zxid), but \(view.tree[before].zxid) was durable"
        case .truncated(let zxid): return lost(before, step, view).map { "cut its history to \(zxid), but had \($0)" }
        case .installed(let zxid):
            guard step.place != nil else { return "took a snapshot at \(zxid), which nobody ever logged" }
            return lost(before, step, view).map { "took a snapshot at \(zxid), but had \($0)" }
        case .durable(let zxid):
            guard let place = step.place, view.tree.contains(before, in: place) else {
                return "\(zxid) is durable, but before that \(view.tree[before].zxid) was"
            }
            return nil
        case .forgot: return step.before.isDamaged ? nil : "a start found damage that nobody has done"
        case .healed: return lost(step.before.owed ?? before, step, view).map { "has healed without \($0)" }
        case .adopted:
            return view.isDurableOnQuorum(view.committedTip)
                ? nil : "no quorum of the new voters has \(view.lastCommitted)"
        default: return nil
        }
    }

    /// Describes a committed transaction that was durable on this server before the step, and is on too few disks after
    /// it.
    private func lost(_ before: HistoryTree.Place, _ step: ClusterView.Step, _ view: ClusterView) -> String? {
        var place = before
        // The end of the durable history may never have been committed, so go back to its last committed transaction.
        while !view.isCommitted(place) { place = view.tree.parent(of: place) }
        guard !view.tree.contains(place, in: view.servers[step.server].durable), !view.isDurableOnQuorum(place) else {
            return nil
        }
        return "\(view.tree[place].zxid), which is committed and now on too few disks"
    }
}
