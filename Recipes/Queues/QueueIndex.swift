import ConclaveCore

/// Names of a queue's items, the first first.
struct QueueHead: Sendable {
    var names: [QueueItemName]
    /// Whether more follow.
    var isCut = false
}

extension QueueHead {
    init(_ children: [String], ordering: QueueOrdering) {
        self.init(names: children.compactMap { QueueItemName($0, ordering: ordering) }.sorted())
    }
}

/// The names of a queue's items in their order: a listing, and the events since.
///
/// Events may be older than the listing. The last one about a name tells whether it is there.
struct QueueIndex: Sendable {
    private let ordering: QueueOrdering
    /// The first last: it goes most often.
    private var reversed: [QueueItemName]
    private let created: Zxid
    /// The parent's `cversion`, which counts children that come and go, as far as events have shown it.
    private var changes: Int32

    init(_ children: [String], of parent: Stat, ordering: QueueOrdering) {
        self.ordering = ordering
        reversed = QueueHead(children, ordering: ordering).names.reversed()
        (created, changes) = (parent.czxid, parent.cversion)
    }

    var count: Int { reversed.count }

    func head(upTo limit: Int) -> QueueHead {
        QueueHead(names: reversed.suffix(limit).reversed(), isCut: reversed.count > limit)
    }

    /// Takes the events that came with the listing. A child that has come and gone may be counted in it already.
    mutating func catchUp(_ events: [(child: String, exists: Bool)]) {
        var seen: Set<NodeName> = []
        for event in events.reversed() where seen.insert(NodeName(event.child)).inserted {
            learn(event.child, exists: event.exists)
        }
    }

    /// A child has come or gone.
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

    /// Whether no event is missing up to these facts of the parent.
    ///
    /// Servers tell nothing of children that the client may not read, and on 3.8 another watch at the path ends a persistent one.
    func covers(_ parent: Stat) -> Bool { parent.czxid == created && changes &- parent.cversion >= 0 }
}
