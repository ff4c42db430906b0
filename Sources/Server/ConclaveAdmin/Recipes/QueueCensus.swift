import ConclaveCore
import ConclaveTree
import RecipeLayouts

/// What only a look at every item of a long queue tells. It comes from names, which whoever may read the queue can list.
struct QueueCensus {
    private(set) var notDue = 0
    /// Sorted; at most ``HTTPLimits/contenders``.
    private var front: [(rank: ItemRank, slot: UInt32)] = []

    /// Where the items lay that are taken first. Other nodes may lie there by now.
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
    /// The index behind the leading elements that pass a test, by binary search.
    func sortedIndex(after isBefore: (Element) -> Bool) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if isBefore(self[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
