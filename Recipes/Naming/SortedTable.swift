/// A dictionary whose entries are kept in the order of their keys. A change costs a bisection and a move of memory.
struct SortedTable<Key: Comparable & Sendable, Value: Sendable>: Sendable {
    private(set) var keys: [Key] = []
    private(set) var values: [Value] = []

    /// Stores a value, or removes the entry if it is `nil`. Returns the value that the key had before.
    @discardableResult
    mutating func update(_ key: Key, to value: Value?) -> Value? {
        let place = keys.bisect { $0 >= key }
        var old: Value?
        if place < keys.count, keys[place] == key {
            keys.remove(at: place)
            old = values.remove(at: place)
        }
        guard let value else { return old }
        keys.insert(key, at: place)
        values.insert(value, at: place)
        return old
    }
}

extension RandomAccessCollection where Index == Int {
    /// Returns the index of the first element that satisfies a predicate, or `endIndex`. All later elements must
    /// satisfy the predicate too.
    func bisect(_ isReached: (Element) -> Bool) -> Int {
        var (low, high) = (startIndex, endIndex)
        while low < high {
            let middle = low + (high - low) / 2
            if isReached(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
