import ConclaveCore

/// Whatever was ever committed is in the history of every leader of a later epoch.
///
/// Source: "LeaderLogCompleteness" of the ZAB specifications; broken by ZOOKEEPER-4643, 3911, 3642.
struct LeaderIsComplete: Invariant {
    static let name = "a leader has every committed transaction"

    mutating func check(_ step: ClusterView.Step, _ view: ClusterView) -> String? {
        guard case .activated(let epoch) = step.observation, let place = step.place else { return nil }
        guard !view.isCommitted(place) else {
            guard place != view.committedTip else { return nil }
            // A leader that was paused may read its last acknowledgement after a later epoch has begun. It commits
            // nothing then.
            let firstMissing = view.tree[view.committed[Int(view.tree.depth(of: place))]].zxid
            guard Int64(firstMissing.epoch) <= epoch else { return nil }
            return
                "the leader of epoch \(epoch) ends at \(view.tree[place].zxid), but \(view.lastCommitted) is committed"
        }
        return "the leader of epoch \(epoch) has a history that ends at \(view.tree[place].zxid), without "
            + "\(view.lastCommitted), which is committed"
    }
}
