import ConclaveCore
import ConclaveTree
import RecipeLayouts

/// Statistics of a long queue that require a scan of all its items. They are derived from node names only, which any
/// caller that may read the queue can list.
struct QueueStatistics {
    private(set) var notDue = 0
    /// The items that consumers will take first, in that order. There are at most ``HTTPLimits/contenders``.
    private var front: [(rank: ItemRank, slot: UInt32)] = []

    /// The tree slots of the first items at the time of the scan. A slot may since have been reused for another node.
    var frontSlots: [UInt32] { front.map(\.slot) }

    mutating func count(_ item: NodeIndex, _ rank: ItemRank, at wall: WallTime) {
        if let due = rank.due, due > wall.milliseconds { notDue += 1 }
        if front.count == HTTPLimits.contenders.value {
            guard let last = front.last, rank < last.rank else { return }
            front.removeLast()
        }
        front.insert((rank, item.rawValue), at: front.sortedIndex { $0.rank < rank })
    }
}

extension Array {
    /// Returns the index of the first element for which `isBefore` is false, using binary search.
    func sortedIndex(after isBefore: (Element) -> Bool) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if isBefore(self[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
