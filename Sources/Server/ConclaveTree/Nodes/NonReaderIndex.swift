import ConclaveCore
import ConclaveWire

/// Lists a lock's children without its readers, and visits only the children that are new or follow the caller's.
///
/// For a lock with many children, the index remembers those that are not readers, and the newest creation zxid that it
/// has seen. A later child has a higher zxid and is appended to its siblings, so the next listing examines only the end
/// of the list. Writes to the tree need not update the index, but it must be discarded when the tree is replaced.
package struct NonReaderIndex: Sendable {
    private struct Entry: Sendable {
        let parent: NodeIdentity
        /// The highest creation zxid among the children that have been examined.
        var newest = Int64.min
        var nonReaders: [NodeIdentity] = []
    }

    private static let placeCount: UInt32 = 256
    /// Fewer children than this are examined as quickly as an entry is looked up.
    private static let fewestChildren = 16
    /// A longer list is not remembered, which bounds the index at 4 MiB.
    private static let mostNonReaders = 1_024

    private var places: [UInt32: Entry] = [:]

    package init() {}

    /// Writes the count and the names that `ListingHint.withoutReaders` asks for.
    ///
    /// - Returns: the number of children that were visited.
    package mutating func write(
        childrenOf node: NodeIndex, keeping prefix: [UInt8], in tree: DataTree, into writer: inout ByteWriter
    ) -> Int {
        let parent = NodeIdentity(node.rawValue, in: tree)
        let (place, count) = (parent.slot % Self.placeCount, tree.childCount(of: node))
        var entry = places[place].flatMap { $0.parent == parent ? $0 : nil } ?? Entry(parent: parent)
        entry.nonReaders.removeAll { !$0.exists(below: parent.slot, in: tree) }
        let examined = entry.newest
        var (child, visited) = (tree.firstChild(of: parent.slot), 0)
        var kept: UInt32?
        while visited < count {
            child = tree.nodes[child].previous
            let czxid = tree.nodes[child].czxid
            let isSearching = kept == nil && !prefix.isEmpty
            guard czxid > examined || isSearching else { break }
            visited += 1
            let name = tree.nameSlice(of: child)
            if isSearching, name.starts(with: prefix), ListingHint.isReader(name) { kept = child }
            guard czxid > examined else { continue }
            entry.newest = max(entry.newest, czxid)
            if !ListingHint.isReader(name) { entry.nonReaders.append(NodeIdentity(child, in: tree)) }
        }
        if count >= Self.fewestChildren, entry.nonReaders.count <= Self.mostNonReaders { places[place] = entry }
        writer.writeInt32(Int32(entry.nonReaders.count + (kept == nil ? 0 : 1)))
        for child in entry.nonReaders { writer.writeBuffer(tree.nameSlice(of: child.slot)) }
        if let kept { writer.writeBuffer(tree.nameSlice(of: kept)) }
        return visited
    }
}
