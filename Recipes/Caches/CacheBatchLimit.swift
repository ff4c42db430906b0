/// Limits the bytes of data that a cache requests at once, because the replies delay the client's pings.
///
/// A node's size is known if the node has just been listed, or is cached. Any other node is taken to be as large as the
/// largest of the last such nodes. The first one is read alone, and their number then at most doubles with each batch.
struct CacheBatchLimit {
    private let limit: Int
    private var assumedBytes: Int

    init(sessionTimeout: Duration) {
        limit = Int(sessionTimeout / .seconds(1) * Double(RecipeLimits.cachedBytesAtOnce.value))
        assumedBytes = limit
    }

    /// Returns how many nodes at the start of the list are read together, which is at least one.
    ///
    /// - Parameter sizes: the size of each node's data; `nil` if it is unknown.
    func count(of sizes: some Sequence<Int?>) -> Int {
        var (count, bytes) = (0, 0)
        for size in sizes {
            bytes += size ?? assumedBytes
            guard bytes <= limit else { break }
            count += 1
        }
        return max(count, 1)
    }

    /// Takes note of the sizes that a batch has found for its nodes of unknown size.
    mutating func found(_ sizes: some Sequence<Int>) {
        if let largest = sizes.max() { assumedBytes = max(largest, assumedBytes / 2) }
    }
}
