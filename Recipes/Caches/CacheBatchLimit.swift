/// Limits the bytes that a cache requests at once, because the replies delay the client's pings.
///
/// A batch has at most 32 nodes, unless the link has proved on this connection that it carries more in half a second.
struct CacheBatchLimit {
    /// The bytes of a request's or a reply's header and `Stat`.
    static let overheadBytes = 92
    /// The size of a child's name in a listing that is yet to be read. The names of a lock's contenders have this size.
    static let nameBytes = 64

    private let mostBytes: Int
    /// How long a large batch should take at most.
    private var longest: Duration
    /// How much the link has proved to carry in that time.
    private var bytes = 0
    private var nodes = Int.max
    /// How large a node of unknown size is taken to be.
    private var assumedBytes: Int

    init(sessionTimeout: Duration, requestTimeout: Duration? = nil) {
        mostBytes = Int(sessionTimeout / .seconds(1) * Double(RecipeLimits.cachedBytesAtOnce.value))
        longest = min(sessionTimeout, requestTimeout ?? sessionTimeout, .seconds(2)) / 4
        assumedBytes = mostBytes
    }

    /// Returns whether so few and so small nodes are to be read that their sizes need not be asked for.
    ///
    /// - Parameter sizes: the cached size of each node's data; `nil` if the node is new.
    func admitsUnmeasured(_ sizes: [Int?]) -> Bool {
        sizes.count <= RecipeLimits.cachedUnmeasured.value && sizes.reduce(0) { $0 + ($1 ?? assumedBytes) } <= mostBytes
    }

    /// Returns how many of the replies at the start of the list are requested together, which is at least one.
    func count(of sizes: some Sequence<Int>) -> Int {
        var (count, sum) = (0, 0)
        for size in sizes.prefix(nodes) {
            sum += size
            guard sum <= bytes || count < RecipeLimits.cachedUnmeasured.value && sum <= mostBytes / 8 else { break }
            count += 1
        }
        return max(count, 1)
    }

    /// Takes note of the sizes of new nodes. Later ones are taken to be as large as the largest, and larger while only
    /// few have been seen.
    mutating func found(_ sizes: [Int]) {
        if let largest = sizes.max() { assumedBytes = max(largest, assumedBytes / (1 + sizes.count)) }
    }

    /// Takes note of how long a batch has taken. The time includes a round trip, so the link is at least this fast.
    mutating func transferred(_ count: Int, in time: Duration) {
        let carried = Int(min(Double(count) * (longest / max(time, .microseconds(1))), Double(mostBytes)))
        bytes = time > longest ? carried : max(bytes, min(carried, 16 * count))
    }

    /// Forgets what the link has carried, because the next connection may be slower.
    ///
    /// - Parameter hasTimedOut: whether a request has exceeded the client's timeout, so that batches must be shorter.
    mutating func interrupted(hasTimedOut: Bool) {
        bytes = 0
        if hasTimedOut { longest = max(longest / 4, .milliseconds(1)) }
    }

    /// Keeps all later batches small, because the client or the server has refused that many requests at once.
    mutating func throttled() { nodes = RecipeLimits.cachedUnmeasured.value / 2 }
}
