/// The checksum of log entries and snapshots.
///
/// Source: RFC 1950, section 8.2.
package struct Adler32: Equatable, Sendable {
    private var low: UInt32 = 1
    private var high: UInt32 = 0

    package init() {}

    package var value: UInt32 { high << 16 | low }

    package mutating func update(_ bytes: Span<UInt8>) {
        // 5552 is the most bytes that can be summed before the sums must be reduced to fit 32 bits.
        var (low, high) = (self.low, self.high)
        var index = 0
        while index < bytes.count {
            let stop = min(index + 5552, bytes.count)
            while stop &- index >= 8 {
                // `even` and `odd` each hold four of the eight bytes in 16-bit lanes. One multiplication accumulates
                // the weighted sum of the four lanes in the top 16 bits.
                let word = bytes.word(at: index)
                let (even, odd) = (word & 0x00FF_00FF_00FF_00FF, word &>> 8 & 0x00FF_00FF_00FF_00FF)
                let weighted = even &* 0x0008_0006_0004_0002 &+ odd &* 0x0007_0005_0003_0001
                high &+= low &* 8 &+ UInt32(truncatingIfNeeded: weighted &>> 48)
                low &+= UInt32(truncatingIfNeeded: ((even &+ odd) &* 0x0001_0001_0001_0001) &>> 48)
                index &+= 8
            }
            while index < stop {
                low &+= UInt32(bytes[index])
                high &+= low
                index += 1
            }
            low %= 65521
            high %= 65521
        }
        (self.low, self.high) = (low, high)
    }

    package static func checksum(_ bytes: Span<UInt8>) -> UInt32 {
        var sum = Adler32()
        sum.update(bytes)
        return sum.value
    }
}
