/// A sort key, parsed from a queue item's node name, that orders items as consumers take them.
package struct ItemRank: Comparable, Sendable {
    private let place: ItemPlace
    private let number: Int

    /// Returns `nil` if the name does not belong to a queue item.
    package init?(_ name: ArraySlice<UInt8>) {
        guard QueueMarks.beginsAsItem(name), let parts = SequentialName(name) else { return nil }
        // Curator's `DistributedIdQueue` puts an id into the name, which `place` cannot parse. Treat such items as
        // FIFO.
        (place, number) = (QueueMarks.place(parts.prefix) ?? .atTheEnd, parts.number)
    }

    /// The due time of a delayed item, in milliseconds since 1970.
    package var due: Int64? { if case .due(let milliseconds) = place { milliseconds } else { nil } }
    package var priority: Int32? { if case .priority(let priority) = place { priority } else { nil } }

    private var key: (Int64, Int) { (due ?? Int64(priority ?? 0), number) }

    package static func < (left: ItemRank, right: ItemRank) -> Bool { left.key < right.key }
}
