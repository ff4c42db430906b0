import ConclaveCore

/// Lists free items at the head of a queue, without visiting the items behind them; see `ListingHint.free`.
///
/// Siblings are not in the order of their numbers, because a consumer that stops recreates its item. So the index
/// remembers the sorted items of a long queue. Like ``NonReaderIndex``, it catches up when it is read, and must be
/// discarded when the tree is replaced.
package struct FreeItemIndex: Sendable {
    private struct Item: Sendable {
        let number: Int64
        let node: NodeIdentity
        /// The claim that the last listing has found. Checking it is much quicker than looking up its path.
        var claim: NodeIdentity?
    }

    private struct Entry: Sendable {
        /// The highest creation zxid among the children that have been examined.
        var newest = Int64.min
        var items: ArraySlice<Item> = []
        /// How many items were ever added, which bounds the entry's memory.
        var weight = 0
    }

    /// Fewer children than this are sorted as quickly as an entry is looked up.
    private static let fewestChildren = 16

    private var entries: [NodeIdentity: Entry] = [:]
    private var weight = 0

    package init() {}

    /// Writes the count and the names that the hint asks for, and returns the number of children that were visited.
    package mutating func write(
        _ count: Int, after skip: Int, of queue: NodeIndex, claims: NodePath, in tree: DataTree,
        into writer: inout ByteWriter
    ) -> Int {
        // Deleted items and queues are forgotten in bulk. Only as many creations as there are nodes cause that again.
        if weight > 2 * tree.nodeCount { self = Self() }
        let parent = NodeIdentity(queue.rawValue, in: tree)
        var entry = entries.removeValue(forKey: parent) ?? Entry()
        weight -= entry.weight
        var visited = Self.addNewItems(of: queue, to: &entry, in: tree)

        let folder = tree.find(claims)?.rawValue
        var (head, free): ([Item], [UInt32]) = ([], [])
        var end = entry.items.startIndex
        while end < entry.items.endIndex, free.count < skip + count {
            var item = entry.items[end]
            (end, visited) = (end + 1, visited + 1)
            guard item.node.exists(below: parent.slot, in: tree) else { continue }
            item.claim = folder.flatMap { Self.claim(of: item, below: $0, at: claims, in: tree) }
            if item.claim == nil { free.append(item.node.slot) }
            head.append(item)
        }
        // Move the items that still exist up to the rest, so that no later listing visits the deleted ones.
        entry.items.replaceSubrange(end - head.count..<end, with: head)
        entry.items.removeFirst(end - head.count - entry.items.startIndex)
        if entry.items.count >= Self.fewestChildren {
            entries[parent] = entry
            weight += entry.weight
        }

        let listed = free.dropFirst(skip % max(1, free.count - count + 1)).prefix(count)
        writer.writeInt32(Int32(listed.count))
        for slot in listed { writer.writeBuffer(tree.nameSlice(of: slot)) }
        return visited
    }

    private static func claim(of item: Item, below folder: UInt32, at path: NodePath, in tree: DataTree)
        -> NodeIdentity?
    {
        if let claim = item.claim, claim.exists(below: folder, in: tree) { return claim }
        return tree.find(path.appending(tree.nameSlice(of: item.node.slot))).map { NodeIdentity($0.rawValue, in: tree) }
    }

    /// Examines the children that were created since the last listing, and returns the number of items visited.
    private static func addNewItems(of queue: NodeIndex, to entry: inout Entry, in tree: DataTree) -> Int {
        let examined = entry.newest
        var (child, visited, new) = (tree.firstChild(of: queue.rawValue), 0, [Item]())
        while visited < tree.childCount(of: queue) {
            child = tree.nodes[child].previous
            let node = NodeIdentity(child, in: tree)
            guard node.czxid > examined else { break }
            (entry.newest, visited) = (max(entry.newest, node.czxid), visited + 1)
            let digits = tree.nameSlice(of: child).suffix(10)
            guard digits.count == 10, digits.allSatisfy({ $0 &- 0x30 < 10 }) else { continue }
            new.append(Item(number: digits.reduce(0) { $0 * 10 + Int64($1 - 0x30) }, node: node))
        }
        new.sort { $0.number < $1.number }
        let isInOrder = entry.items.last?.number ?? 0 <= new.first?.number ?? .max
        entry.items += new
        entry.weight += new.count
        guard !isInOrder else { return visited }
        entry.items.sort { $0.number < $1.number }
        return visited + entry.items.count
    }
}
