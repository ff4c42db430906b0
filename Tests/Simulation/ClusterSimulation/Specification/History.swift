import ConclaveCore

/// A sequence of transactions, from the very first. Snapshots and purges do not shorten it.
struct History: Hashable, Sendable {
    /// Identifies a prefix of a history by its length and its hash, so that two prefixes can be compared in constant
    /// time.
    struct Mark: Hashable, Sendable {
        var count = 0
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
    }

    /// A transaction, at the position in the history that its leader gave it.
    struct Entry: Hashable, Sendable {
        let zxid: Zxid
        let value: [UInt8]
        /// The marks of the history before this transaction and after it.
        let before: Mark
        let mark: Mark

        init(_ zxid: Zxid, value: [UInt8], behind before: Mark) {
            (self.zxid, self.value, self.before) = (zxid, value, before)
            var hash = (before.hash ^ UInt64(bitPattern: zxid.rawValue)) &* 0x100_0000_01B3
            for byte in value { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
            mark = Mark(count: before.count + 1, hash: hash)
        }

        func hash(into hasher: inout Hasher) { hasher.combine(mark.hash) }
    }

    var entries: [Entry] = []

    var count: Int { entries.count }
    var last: Zxid { entries.isEmpty ? .zero : entries[count - 1].zxid }
    var end: Mark { mark(count) }

    func mark(_ count: Int) -> Mark { count == 0 ? Mark() : entries[count - 1].mark }
    func begins(with prefix: Mark) -> Bool { prefix.count <= count && mark(prefix.count) == prefix }
    func prefix(_ count: Int) -> History { History(entries: Array(entries[..<count])) }

    /// Returns the number of transactions whose zxid is at most `zxid`.
    func count(through zxid: Zxid) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if entries[middle].zxid <= zxid { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// Returns the length of the common prefix of the two histories.
    func sharedCount(with other: History) -> Int { (0...count).last { other.begins(with: mark($0)) } ?? 0 }

    func hash(into hasher: inout Hasher) { hasher.combine(end.hash) }
}
