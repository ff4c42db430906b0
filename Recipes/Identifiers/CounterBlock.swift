/// A range of ids that one client has reserved from the shared counter, and hands out one at a time.
package struct CounterBlock: Hashable, Sendable {
    private var next: Int64
    private let end: Int64

    /// Creates the block of `size` ids that starts at the counter's current value.
    ///
    /// - Returns: `nil` if the counter cannot be advanced by `size`.
    package init?(from counter: Int64, size: Int) {
        guard counter >= 0, size > 0 else { return nil }
        let (end, overflow) = counter.addingReportingOverflow(Int64(size))
        guard !overflow else { return nil }
        next = counter
        self.end = end
    }

    /// The counter's value after this block has been reserved.
    package var counterAfter: Int64 { end }

    /// Whether every number has been drawn.
    package var isEmpty: Bool { next >= end }

    /// The next number, or `nil` when the block is used up.
    package mutating func draw() -> Int64? {
        guard next < end else { return nil }
        defer { next += 1 }
        return next
    }

    /// Decodes the counter's data: 8 big-endian bytes, as in Curator's `DistributedAtomicLong`. Empty data means zero.
    package static func decode(_ bytes: [UInt8]) -> Int64? {
        if bytes.isEmpty { return 0 }
        guard bytes.count == 8 else { return nil }
        return Int64(bitPattern: bytes.reduce(0) { $0 << 8 | UInt64($1) })
    }

    /// Encodes the counter as 8 big-endian bytes.
    package static func encode(_ counter: Int64) -> [UInt8] {
        (0..<8).map { UInt8(truncatingIfNeeded: counter >> Int64(56 - 8 * $0)) }
    }
}
