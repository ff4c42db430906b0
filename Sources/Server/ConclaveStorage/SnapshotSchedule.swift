import ConclaveCore

/// Decides when a snapshot is due, from the transactions and bytes logged since the last snapshot. Both thresholds are
/// reduced at random by up to one half.
struct SnapshotSchedule {
    private let every: Int
    private let everyBytes: Int64
    private var random: SeededRandom
    private(set) var count = 0
    private var bytes: Int64 = 0
    private var countLimit = 0
    private var bytesLimit: Int64 = 0

    init(_ options: StorageOptions) {
        every = max(2, options.snapshotEvery)
        everyBytes = max(0, options.snapshotEveryBytes)
        random = SeededRandom(seed: options.seed)
        reset()
    }

    var isDue: Bool { count > countLimit || (everyBytes > 0 && bytes > bytesLimit) }

    mutating func appended(_ count: Int, bytes: Int) {
        self.count += count
        self.bytes += Int64(bytes)
    }

    /// Resets the counters and draws new random thresholds. Called when a snapshot begins.
    mutating func reset() {
        count = 0
        bytes = 0
        countLimit = every / 2 + Int(random.next() % UInt64(max(1, every / 2)))
        bytesLimit = everyBytes / 2 + Int64(random.next() % UInt64(max(1, everyBytes / 2)))
    }
}
