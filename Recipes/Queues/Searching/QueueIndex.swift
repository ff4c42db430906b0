import ConclaveClient
import ConclaveCore

/// The sorted names of a queue's items, built from one listing and kept current by watch events.
///
/// Events may be older than the listing. The last event for a name decides whether that item exists.
struct QueueIndex: Sendable {
    private let ordering: QueueOrdering
    /// The names in reverse queue order, so that removing the head, the most frequent change, is cheap.
    private var reversed: [QueueItemName]
    private let created: Zxid
    /// The parent's `cversion` (its count of child creations and deletions) as implied by the events applied so far.
    private var changes: Int32

    init(_ children: [String], of parent: Stat, ordering: QueueOrdering) {
        self.ordering = ordering
        reversed = QueueHead(children, ordering: ordering).names.reversed()
        (created, changes) = (parent.czxid, parent.cversion)
    }

    var count: Int { reversed.count }

    func head(upTo limit: Int) -> QueueHead {
        QueueHead(names: reversed.suffix(limit).reversed(), isTruncated: reversed.count > limit)
    }

    /// Applies the events that arrived while the listing was read. Only the last event for each child is applied,
    /// because the listing's `cversion` may already count a child that was created and deleted.
    mutating func catchUp(_ events: [(child: String, exists: Bool)]) {
        var seen: Set<NodeName> = []
        for event in events.reversed() where seen.insert(NodeName(event.child)).inserted {
            learn(event.child, exists: event.exists)
        }
    }

    /// Records that a child was created or deleted.
    mutating func learn(_ child: String, exists: Bool) {
        guard let name = QueueItemName(child, ordering: ordering) else { return }
        var (low, high) = (0, reversed.count)
        while low < high {
            let middle = (low + high) / 2
            if name < reversed[middle] { low = middle + 1 } else { high = middle }
        }
        guard exists != (low < reversed.count && reversed[low] == name) else { return }
        if exists { reversed.insert(name, at: low) } else { reversed.remove(at: low) }
        changes &+= 1
    }

    /// Returns whether the index includes every change that the parent's `Stat` counts.
    ///
    /// Events can be missing: servers send none for children that the client may not read, and on Apache ZooKeeper 3.8
    /// another watch on the same path cancels a persistent watch.
    func covers(_ parent: Stat) -> Bool { parent.czxid == created && lag(behind: parent) <= 0 }

    /// Returns how many of the changes that the parent's `Stat` counts have not been applied yet.
    func lag(behind parent: Stat) -> Int { Int(parent.cversion &- changes) }
}
