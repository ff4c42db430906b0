/// Durations in any one unit, counted in fixed buckets: 32 for each power of two.
@usableFromInline
package struct Histogram: Sendable {
    /// What is longer counts as this: twelve days of microseconds, or 18 minutes of nanoseconds.
    package static let longest: Int64 = 1 << 40

    package private(set) var sum: Int64 = 0
    package private(set) var maximum: Int64 = 0
    private var shortest = Histogram.longest
    /// Durations of 0 are in no bucket: most reads of a server are such, and cost one increment.
    @usableFromInline var zeros: Int
    private var others = 0
    private var buckets: [Int] = []

    package init(zeros: Int = 0) { self.zeros = zeros }

    package var count: Int { zeros + others }
    package var minimum: Int64 { others == 0 || zeros > 0 ? 0 : shortest }
    package var mean: Double { Double(sum) / Double(max(1, count)) }

    /// What is less than 0 counts as 0.
    @inlinable
    package mutating func record(_ duration: Int64) {
        if duration > 0 { add(duration) } else { zeros &+= 1 }
    }

    /// The duration that this share of all does not exceed, too high by a 32nd at most; `nil` if there are none.
    ///
    /// - Parameter earlier: a copy from before. What it has counted is left out.
    package func percentile(_ share: Double, since earlier: Histogram = Histogram()) -> Int64? {
        guard count > earlier.count else { return nil }
        var rank = Int((Double(count - earlier.count) * share).rounded(.up)) - (zeros - earlier.zeros)
        guard rank > 0 else { return 0 }
        for index in buckets.indices.dropFirst(Self.bucket(of: shortest)) {
            rank -= buckets[index] - (index < earlier.buckets.count ? earlier.buckets[index] : 0)
            if rank <= 0 { return min(Self.upperEnd(of: index), maximum) }
        }
        return maximum
    }

    @usableFromInline
    mutating func add(_ duration: Int64) {
        let value = min(duration, Self.longest)
        if buckets.isEmpty { buckets = Array(repeating: 0, count: Self.bucket(of: Self.longest) + 1) }
        buckets[Self.bucket(of: value)] &+= 1
        others &+= 1
        sum &+= value
        shortest = min(shortest, value)
        maximum = max(maximum, value)
    }

    /// The six highest bits of a value, and how many follow them.
    private static func bucket(of value: Int64) -> Int {
        let shift = max(0, 58 - value.leadingZeroBitCount)
        return shift * 32 + Int(value >> shift)
    }

    private static func upperEnd(of bucket: Int) -> Int64 {
        let shift = max(0, bucket / 32 - 1)
        return Int64(bucket - shift * 32 + 1) << shift - 1
    }
}
