/// The place of an item in the order in which consumers take them, as far as its name tells.
package struct ItemRank: Comparable, Sendable {
    private let place: ItemPlace
    private let number: Int

    /// `nil` if the name is no item's.
    package init?(_ name: ArraySlice<UInt8>) {
        guard QueueMarks.beginsAsItem(name), let parts = SequentialName(name) else { return nil }
        // Curator's `DistributedIdQueue` has ids in its names.
        (place, number) = (QueueMarks.place(parts.prefix) ?? .atTheEnd, parts.number)
    }

    /// Milliseconds since 1970.
    package var due: Int64? { if case .due(let milliseconds) = place { milliseconds } else { nil } }
    package var priority: Int32? { if case .priority(let priority) = place { priority } else { nil } }

    private var key: (Int64, Int) { (due ?? Int64(priority ?? 0), number) }

    package static func < (left: ItemRank, right: ItemRank) -> Bool { left.key < right.key }
}
