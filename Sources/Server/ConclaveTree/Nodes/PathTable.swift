/// A hash table from path hashes to node slots, with seven entries in each bucket.
///
/// It uses linear hashing and grows by one bucket at a time, so growth never causes a pause. Each entry stores its
/// hash, so neither growth nor a miss has to read a node. The caller compares the paths of the candidate nodes.
/// ```
/// bucket: 8 words of 64 bits
///   0...6   hash in the upper half, node in the lower; all ones marks the first empty entry
///   7       the number of the next overflow bucket, or all ones if there is none
/// ```
/// Source: Litwin, Linear Hashing: A New Tool for File and Table Addressing (VLDB 1980).
struct PathTable: Sendable {
    private static let empty = UInt64.max
    private static let entriesPerBucket: UInt32 = 7
    private static let linkPlace: UInt32 = 7
    /// The average number of entries per bucket above which the table grows. At five out of seven, about one entry in
    /// eight is in an overflow bucket.
    private static let load = 5
    private static let firstBuckets = 16

    private var buckets = ChunkedArray<UInt64>()
    private var overflow = ChunkedArray<UInt64>()
    private var freeOverflow: [UInt32] = []
    private var bucketCount: UInt32 = 0
    /// The hash mask for buckets that have not been split in the current round. Split buckets use one more bit.
    private var mask = UInt32(PathTable.firstBuckets - 1)
    private var entryCount = 0
    /// Scratch space for the entries of the bucket that is being split. It is empty between splits.
    private var splitEntries: [UInt64] = []

    init() {
        for _ in 0..<Self.firstBuckets { appendBucket() }
    }

    var allocatedBytes: Int { (buckets.count + overflow.count) * MemoryLayout<UInt64>.stride }

    /// Returns the first node with this hash for which `isMatch` returns `true`.
    @inline(__always)
    func first(_ hash: UInt32, where isMatch: (UInt32) -> Bool) -> UInt32? {
        var place = bucket(of: hash) << 3
        for offset in 0..<Self.entriesPerBucket {
            let entry = buckets[place + offset]
            guard entry != Self.empty else { return nil }
            if UInt32(truncatingIfNeeded: entry >> 32) == hash {
                let node = UInt32(truncatingIfNeeded: entry)
                if isMatch(node) { return node }
            }
        }
        var link = buckets[place + Self.linkPlace]
        while link != Self.empty {
            place = UInt32(truncatingIfNeeded: link) << 3
            for offset in 0..<Self.entriesPerBucket {
                let entry = overflow[place + offset]
                guard entry != Self.empty else { return nil }
                if UInt32(truncatingIfNeeded: entry >> 32) == hash {
                    let node = UInt32(truncatingIfNeeded: entry)
                    if isMatch(node) { return node }
                }
            }
            link = overflow[place + Self.linkPlace]
        }
        return nil
    }

    /// Prefetches the bucket of a hash by reading it. The cache misses of consecutive prefetches overlap, whereas those
    /// of full lookups happen one after another.
    @inline(__always)
    func touch(_ hash: UInt32) -> UInt64 {
        // Read both ends, because a bucket may span two cache lines.
        let place = bucket(of: hash) << 3
        return buckets[place] &+ buckets[place + Self.linkPlace]
    }

    /// Adds a node under a hash; the table may grow by one bucket.
    mutating func insert(_ hash: UInt32, _ node: UInt32) {
        place(UInt64(hash) << 32 | UInt64(node))
        entryCount += 1
        if entryCount > Int(bucketCount) * Self.load { split() }
    }

    /// Removes a node's entry, and fills the hole with the last entry of the bucket's chain.
    mutating func remove(_ hash: UInt32, _ node: UInt32) {
        let wanted = UInt64(hash) << 32 | UInt64(node)
        let first = Position(place: bucket(of: hash) << 3, isOverflow: false)
        var hole: Position?
        var last = first
        var walk = first
        var lastBucket = first
        var beforeLast = first
        scan: while true {
            for offset in 0..<Self.entriesPerBucket {
                let position = Position(place: walk.place + offset, isOverflow: walk.isOverflow)
                let entry = self[position]
                guard entry != Self.empty else { break scan }
                if entry == wanted { hole = position }
                last = position
                if lastBucket != walk { (beforeLast, lastBucket) = (lastBucket, walk) }
            }
            guard let next = link(of: walk) else { break }
            walk = next
        }
        guard let hole else { return }
        self[hole] = self[last]
        self[last] = Self.empty
        entryCount -= 1
        if last == lastBucket, lastBucket.isOverflow {
            // The last overflow bucket is now empty, so unlink and free it.
            self[Position(place: beforeLast.place + Self.linkPlace, isOverflow: beforeLast.isOverflow)] = Self.empty
            freeOverflow.append(lastBucket.place >> 3)
        }
    }

    // MARK: Places

    /// The location of one 64-bit word, in either the main buckets or the overflow buckets.
    private struct Position: Equatable {
        var place: UInt32
        var isOverflow: Bool
    }

    private subscript(position: Position) -> UInt64 {
        get { position.isOverflow ? overflow[position.place] : buckets[position.place] }
        set {
            if position.isOverflow { overflow[position.place] = newValue } else { buckets[position.place] = newValue }
        }
    }

    private func link(of bucket: Position) -> Position? {
        let link = self[Position(place: bucket.place + Self.linkPlace, isOverflow: bucket.isOverflow)]
        return link == Self.empty ? nil : Position(place: UInt32(truncatingIfNeeded: link) << 3, isOverflow: true)
    }

    @inline(__always)
    private func bucket(of hash: UInt32) -> UInt32 {
        let wide = hash & (mask << 1 | 1)
        return wide < bucketCount ? wide : hash & mask
    }

    private mutating func place(_ entry: UInt64) {
        var walk = Position(place: bucket(of: UInt32(truncatingIfNeeded: entry >> 32)) << 3, isOverflow: false)
        while true {
            for offset in 0..<Self.entriesPerBucket {
                let position = Position(place: walk.place + offset, isOverflow: walk.isOverflow)
                if self[position] == Self.empty { return self[position] = entry }
            }
            if let next = link(of: walk) {
                walk = next
            } else {
                let new = makeOverflow()
                self[Position(place: walk.place + Self.linkPlace, isOverflow: walk.isOverflow)] = UInt64(new)
                walk = Position(place: new << 3, isOverflow: true)
            }
        }
    }

    // MARK: Growing

    private mutating func appendBucket() {
        for _ in 0...Self.linkPlace { buckets.append(Self.empty) }
        bucketCount += 1
    }

    private mutating func makeOverflow() -> UInt32 {
        if let free = freeOverflow.popLast() { return free }
        let new = UInt32(truncatingIfNeeded: overflow.count >> 3)
        for _ in 0...Self.linkPlace { overflow.append(Self.empty) }
        return new
    }

    /// Adds a bucket, and redistributes the entries of the existing bucket that shares its low hash bits.
    private mutating func split() {
        let source = Position(place: (bucketCount & mask) << 3, isOverflow: false)
        var walk: Position? = source
        while let bucket = walk {
            walk = link(of: bucket)
            for offset in 0..<Self.entriesPerBucket {
                let position = Position(place: bucket.place + offset, isOverflow: bucket.isOverflow)
                let entry = self[position]
                guard entry != Self.empty else { break }
                splitEntries.append(entry)
                self[position] = Self.empty
            }
            self[Position(place: bucket.place + Self.linkPlace, isOverflow: bucket.isOverflow)] = Self.empty
            if bucket.isOverflow { freeOverflow.append(bucket.place >> 3) }
        }
        let isRoundOver = bucketCount == mask << 1 | 1
        appendBucket()
        if isRoundOver { mask = mask << 1 | 1 }
        for entry in splitEntries { place(entry) }
        splitEntries.removeAll(keepingCapacity: true)
    }
}
