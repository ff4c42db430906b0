/// The checksum used for node digests: CRC-32 with the reflected IEEE 802.3 polynomial.
///
/// Lookup tables process 32 bytes per step. Source: the "slicing" method in Kounavis, Berry: A Systematic Approach to
/// Building High Performance Software-Based CRC Generators (2005).
@usableFromInline
package struct CRC32: Equatable, Sendable {
    @usableFromInline var state: UInt32

    @inlinable
    package init() { state = 0xFFFF_FFFF }

    /// Continues an earlier computation whose checksum so far was `value`.
    @inlinable
    package init(resuming value: UInt32) { state = ~value }

    @inlinable
    package var value: UInt32 { ~state }

    package mutating func update(_ bytes: Span<UInt8>) {
        let tables = Self.tables.span
        var (crc, index) = (state, 0)
        /// Returns the checksum contribution of the four bytes at `index + offset`, when `following` more bytes follow
        /// them in this step.
        @inline(__always)
        func four(at offset: Int, after crc: UInt32 = 0, before following: Int) -> UInt32 {
            @inline(__always)
            func one(_ lane: Int) -> UInt32 {
                // SAFETY: The conditions of the loops below guarantee that every requested byte is within bounds.
                let byte = unsafe bytes[unchecked: index &+ offset &+ lane]
                return Self.contribution(
                    byte ^ UInt8(truncatingIfNeeded: crc &>> (8 &* lane)), before: following &+ 3 &- lane, tables)
            }
            return one(0) ^ one(1) ^ one(2) ^ one(3)
        }
        while bytes.count &- index >= 32 {
            // Only the first four bytes depend on the previous CRC, so the other lookups need not wait for it.
            var rest = four(at: 28, before: 0) ^ four(at: 24, before: 4) ^ four(at: 20, before: 8)
            rest ^= four(at: 16, before: 12) ^ four(at: 12, before: 16) ^ four(at: 8, before: 20)
            crc = rest ^ four(at: 4, before: 24) ^ four(at: 0, after: crc, before: 28)
            index &+= 32
        }
        while bytes.count &- index >= 4 {
            crc = four(at: 0, after: crc, before: 0)
            index &+= 4
        }
        while index < bytes.count {
            crc = crc >> 8 ^ Self.contribution(UInt8(truncatingIfNeeded: crc) ^ bytes[index], before: 0, tables)
            index &+= 1
        }
        state = crc
    }

    /// Adds a node's metadata to the checksum, in the 60-byte big-endian layout that node digests use.
    package mutating func update(_ stat: StoredStat) {
        let tables = Self.tables.span
        /// Returns the checksum contribution of an integer. It skips leading zero bytes, which contribute nothing and
        /// are common in node metadata.
        @inline(__always)
        func int(_ value: UInt32, before following: Int) -> UInt32 {
            guard value != 0 else { return 0 }
            let low =
                Self.contribution(UInt8(truncatingIfNeeded: value), before: following, tables)
                ^ Self.contribution(UInt8(truncatingIfNeeded: value >> 8), before: following + 1, tables)
            guard value >> 16 != 0 else { return low }
            return low ^ Self.contribution(UInt8(truncatingIfNeeded: value >> 16), before: following + 2, tables)
                ^ Self.contribution(UInt8(truncatingIfNeeded: value >> 24), before: following + 3, tables)
        }
        @inline(__always)
        func long(_ value: Int64, after crc: UInt32 = 0, before following: Int) -> UInt32 {
            int(UInt32(truncatingIfNeeded: value >> 32) ^ crc.byteSwapped, before: following + 4)
                ^ int(UInt32(truncatingIfNeeded: value), before: following)
        }
        var crc = long(stat.czxid.rawValue, after: state, before: 24) ^ long(stat.mzxid.rawValue, before: 16)
        crc ^= long(stat.pzxid.rawValue, before: 8) ^ long(stat.ctime, before: 0)
        crc = long(stat.mtime, after: crc, before: 20) ^ int(UInt32(bitPattern: stat.version), before: 16)
        crc ^=
            int(UInt32(bitPattern: stat.childCreates), before: 12) ^ int(UInt32(bitPattern: stat.aversion), before: 8)
        state = crc ^ long(stat.owner, before: 0)
    }

    /// Returns the checksum contribution of a byte that is followed by `following` more bytes.
    @inline(__always)
    private static func contribution(_ byte: UInt8, before following: Int, _ tables: Span<UInt32>) -> UInt32 {
        // SAFETY: There are 32 tables of 256 entries, and no caller passes a `following` above 31.
        unsafe tables[unchecked: following &* 256 &+ Int(byte)]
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
