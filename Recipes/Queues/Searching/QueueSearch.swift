import ConclaveClient
import ConclaveCore

/// The state of a search for free items at the head of a queue: the names to read next, and the items found.
///
/// The search begins with names cached from an earlier listing. If none of those items is free, the queue is listed.
package struct QueueSearch: Sendable {
    /// The known names whose items have not been read yet, in queue order.
    package private(set) var names: [QueueItemName]
    /// How many items to read at a time.
    package let size: Int
    /// How many items to skip at the head, so that concurrent consumers try different items. Only items of equal rank
    /// are skipped.
    package let offset: Int
    /// The range from which `offset` was picked.
    var spread = 1
    /// How many free items the next listing must show, if there are that many.
    var wanted = 1
    /// The constants of the last listing, or `nil` while the search uses cached names.
    private(set) var tuning: QueueWindow.Tuning?
    /// Whether the last listing covered the whole queue, and not only the head of a long one.
    private(set) var hasListedAll = false
    private var knowsClaims = false
    /// The names of items that the search must not read.
    package let excluded: Set<NodeName>
    private let ordering: QueueOrdering
    /// The free items found so far.
    package private(set) var found: [QueueCandidate] = []
    /// The names whose read returned nothing, because the item is gone or this client may not read it.
    package private(set) var unusable: Set<NodeName> = []

    package init(
        names: [QueueItemName] = [], size: Int, offset: Int = 0, excluded: Set<NodeName> = [], ordering: QueueOrdering
    ) {
        (self.names, self.size, self.offset, self.excluded, self.ordering) = (names, size, offset, excluded, ordering)
    }

    package var hasListed: Bool { tuning != nil }

    /// Replaces the known names with those of a new listing. The next listing asks for more, so that items which this
    /// client cannot get do not hide the rest.
    package mutating func list(_ head: QueueHead) {
        names = excluded.isEmpty ? head.names : head.names.filter { !excluded.contains($0.text) }
        (tuning, hasListedAll, knowsClaims, wanted) = (head.tuning, !head.isTruncated, head.excludesClaims, wanted * 4)
        if let item = head.first, names.first?.text == item.name { learn([item.node], at: [names.removeFirst()]) }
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
                found.append(QueueCandidate(name, node))
            } else {
                unusable.insert(NodeName(name.text))
            }
        }
    }

    /// Whether an item that was found may be claimed. An item with version 0 was never delivered. An item that was
    /// listed as free is simply tried, which fails if it has been claimed since.
    var needsClaims: Bool { !knowsClaims && found.contains { $0.version != 0 } }

    /// Drops the items that consumers have claimed.
    package mutating func exclude(_ claimed: Set<NodeName>) {
        knowsClaims = true
        names.removeAll { claimed.contains($0.text) }
        found.removeAll { claimed.contains($0.name.text) }
    }
}
