import ConclaveClient
import ConclaveCore

/// A search for free items at the head of a queue: which to read next, and what has been found.
///
/// It begins with the names that a client knows from an earlier listing. If none of those is free the queue is listed, once.
package struct QueueSearch: Sendable {
    /// Names that are known and have not been looked at, in order.
    package private(set) var names: [QueueItemName]
    /// How many items to read at a time.
    package let size: Int
    /// How many of the first ones to pass over, among those that are equal in rank.
    package let offset: Int
    /// Names not to be read.
    package let excluded: Set<NodeName>
    private let ordering: QueueOrdering
    package private(set) var hasListed = false
    /// Whether that was more than the head of a long queue.
    private(set) var hasListedAll = false
    /// Free items.
    package private(set) var found: [QueueCandidate] = []
    /// Names that were looked at and had no data: gone, or not to be read by this client.
    package private(set) var unusable: Set<NodeName> = []

    package init(
        names: [QueueItemName] = [], size: Int, offset: Int = 0, excluded: Set<NodeName> = [], ordering: QueueOrdering
    ) {
        self.names = names
        self.size = size
        self.offset = offset
        self.excluded = excluded
        self.ordering = ordering
    }

    /// Takes the children of the queue.
    package mutating func list(_ children: [String]) { list(QueueHead(children, ordering: ordering)) }

    mutating func list(_ head: QueueHead) {
        (hasListed, hasListedAll) = (true, !head.isCut)
        names = excluded.isEmpty ? head.names : head.names.filter { !excluded.contains($0.text) }
    }

    /// Takes an item that was read together with the listing, if it is the first.
    mutating func learnFirst(_ item: (name: String, node: NodeData)?) {
        guard let item, let first = names.first, first.text == item.name else { return }
        learn([item.node], at: [names.removeFirst()])
    }

    /// Chooses names to read: from the head, or so far from it as it was planned, but never past those that are equal in rank.
    ///
    /// - Parameter now: wall time in milliseconds, for items that are due later.
    /// - Returns: none if none are known that may be taken.
    package mutating func next(now: Int64) -> [QueueItemName] {
        guard let first = names.first else { return [] }
        let equalCount =
            switch ordering {
            case .arrival: names.count
            case .priority: names.firstIndex { $0.rank != first.rank } ?? names.count
            case .due: names.firstIndex { $0.rank > now } ?? names.count
            }
        let start = min(offset, max(0, equalCount - size))
        let chunk = start..<min(start + size, equalCount)
        defer { names.removeSubrange(chunk) }
        return Array(names[chunk])
    }

    /// Takes what was read at the names that were chosen.
    package mutating func learn(_ nodes: [NodeData?], at chosen: [QueueItemName]) {
        for (name, node) in zip(chosen, nodes) {
            if let node {
                found.append(
                    QueueCandidate(name: name, data: node.bytes, version: node.stat.version, created: node.stat.czxid))
            } else {
                unusable.insert(NodeName(name.text))
            }
        }
    }

    /// Leaves out what consumers have.
    package mutating func leaveOut(_ claimed: Set<NodeName>) {
        names.removeAll { claimed.contains($0.text) }
        found.removeAll { claimed.contains($0.name.text) }
    }
}
