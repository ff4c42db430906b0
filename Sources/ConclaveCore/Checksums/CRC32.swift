/// The checksum that node digests are made of: CRC-32 with the polynomial of IEEE 802.3, reflected.
///
/// 32 bytes a step by tables. Source: Kounavis, Berry: A Systematic Approach to Building High Performance Software-Based
/// CRC Generators (2005), "slicing".
package struct CRC32: Equatable, Sendable {
    private var state: UInt32 = 0xFFFF_FFFF

    package init() {}

    /// Goes on where another computation had the given value.
    package init(resuming value: UInt32) { state = ~value }

    package var value: UInt32 { ~state }

    package mutating func update(_ bytes: Span<UInt8>) {
        let tables = Self.tables.span
        var crc = state
        var index = 0
        while bytes.count &- index >= 32 {
            crc = Self.step(
                crc,
                (
                    bytes.word(at: index), bytes.word(at: index &+ 8), bytes.word(at: index &+ 16),
                    bytes.word(at: index &+ 24)
                ), tables)
            index &+= 32
        }
        while bytes.count &- index >= 8 {
            crc = Self.share(bytes.word(at: index) ^ UInt64(crc), before: 0, tables)
            index &+= 8
        }
        while index < bytes.count {
            crc = crc >> 8 ^ tables[Int(UInt8(truncatingIfNeeded: crc) ^ bytes[index])]
            index += 1
        }
        state = crc
    }

    /// Adds a node's stat as digests have it: 60 bytes.
    package mutating func update(_ stat: StoredStat) {
        func word(_ value: Int64) -> UInt64 { UInt64(bitPattern: value).byteSwapped }
        func half(_ value: Int32) -> UInt64 { UInt64(UInt32(bitPattern: value).byteSwapped) }
        let tables = Self.tables.span
        let first = Self.step(
            state, (word(stat.czxid.rawValue), word(stat.mzxid.rawValue), word(stat.pzxid.rawValue), word(stat.ctime)),
            tables)
        // Zeros add nothing, and these two mostly are.
        let owner = stat.owner == 0 ? 0 : Self.share(word(stat.owner), before: 0, tables)
        let aversion = stat.aversion == 0 ? 0 : Self.share(half(stat.aversion) &<< 32, before: 8, tables)
        let versions = Self.share(half(stat.version) | half(stat.childCreates) &<< 32, before: 12, tables)
        state = owner ^ aversion ^ versions ^ Self.share(word(stat.mtime) ^ UInt64(first), before: 20, tables)
    }

    /// Only the first of the four words waits for the step before.
    @inline(__always)
    private static func step(_ crc: UInt32, _ words: (UInt64, UInt64, UInt64, UInt64), _ tables: Span<UInt32>) -> UInt32
    {
        let rest =
            share(words.3, before: 0, tables) ^ share(words.2, before: 8, tables) ^ share(words.1, before: 16, tables)
        return rest ^ share(words.0 ^ UInt64(crc), before: 24, tables)
    }

    /// What eight bytes add to the checksum if so many follow them, 24 at the most.
    @inline(__always)
    private static func share(_ word: UInt64, before following: Int, _ tables: Span<UInt32>) -> UInt32 {
        var (result, lane, rest) = (UInt32(0), 0, Int(truncatingIfNeeded: word))
        while lane < 8 {
            // SAFETY: There are 32 tables of 256 entries. Callers pass 0...24 and `lane` is in 0...7, so the table is in 0...31.
            result ^= unsafe tables[unchecked: (following &+ 7 &- lane) &* 256 &+ rest & 0xFF]
            rest &>>= 8
            lane &+= 1
        }
        return result
    }

    private static let tables: [UInt32] = {
        var tables = [UInt32](repeating: 0, count: 32 * 256)
        for byte in 0..<256 {
            var crc = UInt32(byte)
            for _ in 0..<8 { crc = crc & 1 == 0 ? crc >> 1 : crc >> 1 ^ 0xEDB8_8320 }
            tables[byte] = crc
        }
        for lane in 1..<32 {
            for byte in 0..<256 {
                let previous = tables[(lane - 1) * 256 + byte]
                tables[lane * 256 + byte] = previous >> 8 ^ tables[Int(previous & 0xFF)]
            }
        }
        return tables
    }()
}
