/// A histogram of durations, with 32 buckets for each power of two. The caller chooses the unit.
@usableFromInline
package struct Histogram: Sendable {
    /// Longer durations are clamped to this value, which is twelve days in microseconds or 18 minutes in nanoseconds.
    package static let longest: Int64 = 1 << 40

    package private(set) var sum: Int64 = 0
    package private(set) var maximum: Int64 = 0
    private var shortest = Histogram.longest
    /// The number of zero durations. Most reads on a server are measured as zero, so these bypass the buckets and cost
    /// only one increment.
    @usableFromInline var zeros: Int
    private var others = 0
    private var buckets: [Int] = []

    package init(zeros: Int = 0) { self.zeros = zeros }

    package var count: Int { zeros + others }
    package var minimum: Int64 { others == 0 || zeros > 0 ? 0 : shortest }
    package var mean: Double { Double(sum) / Double(max(1, count)) }

    /// Records a duration. A negative duration counts as zero.
    @inlinable
    package mutating func record(_ duration: Int64) {
        if duration > 0 { add(duration) } else { zeros &+= 1 }
    }

    /// Returns the quantile `share` (0 to 1), overestimated by at most 1/32, or `nil` if there are no samples.
    ///
    /// - Parameter earlier: an earlier copy of this histogram, whose samples are excluded.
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

    /// Computes a value's bucket index from its six most significant bits and the number of remaining bits.
    private static func bucket(of value: Int64) -> Int {
        let shift = max(0, 58 - value.leadingZeroBitCount)
        return shift * 32 + Int(value >> shift)
    }

    private static func upperEnd(of bucket: Int) -> Int64 {
        let shift = max(0, bucket / 32 - 1)
        return Int64(bucket - shift * 32 + 1) << shift - 1
    }
}
