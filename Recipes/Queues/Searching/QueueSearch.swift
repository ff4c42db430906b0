import ConclaveClient
import ConclaveCore

/// The state of a search for free items at the head of a queue: the names to read next, and the items found.
///
/// The search begins with names cached from an earlier listing. If none of those items is free, the queue is listed.
/// A Conclave server lists only a few free items of a FIFO queue, and other servers list all items.
package struct QueueSearch: Sendable {
    /// The known names whose items have not been read yet, in queue order.
    package private(set) var names: [QueueItemName]
    /// How many items to read at a time.
    package let size: Int
    /// How many items to skip at the head, so that concurrent consumers try different items. Only items of equal rank
    /// are skipped.
    package private(set) var offset: Int
    /// Which free items the next listing asks for.
    var wanted = (count: 1, skip: 0)
    /// Whether `names` come from a listing of free items; see ``QueueHead/isOnlyFree``.
    var isOnlyFree = false
    /// The names of items that the search must not read.
    package let excluded: Set<NodeName>
    private let ordering: QueueOrdering
    package private(set) var hasListed = false
    /// Whether the last listing covered the whole queue, and not only the head of a long one.
    private(set) var hasListedAll = false
    /// The free items found so far.
    package private(set) var found: [QueueCandidate] = []
    /// The names whose read returned nothing, because the item is gone or this client may not read it.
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

    /// Replaces the known names with a new listing of the queue's children.
    package mutating func list(_ children: [String]) { list(QueueHead(children, ordering: ordering)) }

    mutating func list(_ head: QueueHead) {
        (hasListed, hasListedAll, isOnlyFree) = (true, !head.isTruncated, head.isOnlyFree)
        names = excluded.isEmpty ? head.names : head.names.filter { !excluded.contains($0.text) }
    }

    /// Takes the reply to a request for the ``wanted`` items. If none of them is usable, the next request asks for
    /// more, so that items which this client cannot get do not hide the rest.
    mutating func list(wanted children: Children) {
        list(QueueHead(children, free: wanted.count))
        if isOnlyFree { offset = 0 }
        wanted.count *= 4
    }

    /// Records an item that was read together with the listing, provided that it is at the head of the queue.
    mutating func learnFirst(_ item: (name: String, node: NodeData)?) {
        guard let item, let first = names.first, first.text == item.name else { return }
        learn([item.node], at: [names.removeFirst()])
    }

    /// Removes and returns the next names to read, starting up to `offset` items from the head. Only items with the
    /// first item's priority, or items that are due, are eligible.
    ///
    /// - Parameter now: the wall time in milliseconds, which decides which items are due.
    /// - Returns: an empty array if no known item is eligible.
    package mutating func next(now: Int64) -> [QueueItemName] {
        guard let first = names.first else { return [] }
        let equalCount =
            switch ordering {
            case .arrival: names.count
            case .priority: names.firstIndex { $0.rank != first.rank } ?? names.count
            case .due: names.firstIndex { $0.rank > now } ?? names.count
            }
        let start = offset % max(1, equalCount - size + 1)
        let chunk = start..<min(start + size, equalCount)
        defer { names.removeSubrange(chunk) }
        return Array(names[chunk])
    }

    /// Records the results of reading the `chosen` items.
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

    /// Drops the items that consumers have claimed.
    package mutating func exclude(_ claimed: Set<NodeName>) {
        names.removeAll { claimed.contains($0.text) }
        found.removeAll { claimed.contains($0.name.text) }
    }
}
