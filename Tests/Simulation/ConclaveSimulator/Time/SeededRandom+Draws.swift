import ConclaveCore

/// The random draws that the simulator needs. They use only integers, so that every machine draws the same values.
extension SeededRandom {
    /// A number from 0 up to, not including, `limit`; 0 if there is no such number.
    package mutating func below(_ limit: Int64) -> Int64 {
        guard limit > 0 else { return 0 }
        return Int64(next().multipliedFullWidth(by: UInt64(limit)).high)
    }

    package mutating func index(below limit: Int) -> Int { Int(below(Int64(limit))) }

    package mutating func between(_ range: ClosedRange<Int64>) -> Int64 {
        range.lowerBound + below(range.upperBound - range.lowerBound + 1)
    }

    /// Returns `true` with a probability of `perMille` in a thousand.
    package mutating func chance(perMille: Int64) -> Bool { below(1000) < perMille }

    /// Returns a number whose order of magnitude is uniformly distributed: it lies as often between 1 and 10 as between
    /// 100 and 1,000.
    package mutating func magnitude(_ range: ClosedRange<Int64>) -> Int64 {
        let lowBits = Int64(64 - max(1, range.lowerBound).leadingZeroBitCount)
        let highBits = Int64(64 - max(1, range.upperBound).leadingZeroBitCount)
        let bits = between(lowBits...max(lowBits, highBits))
        let drawn = Int64(1) << (bits - 1) | below(Int64(1) << (bits - 1))
        return min(max(drawn, range.lowerBound), range.upperBound)
    }

    /// Returns an independent generator, so that the draws of one component do not change those of another.
    package mutating func branch() -> SeededRandom { SeededRandom(seed: next()) }
}
