import ConclaveCore

/// A time zone, which gives the offset from UTC at any time. All numbers are seconds.
///
/// Zones are read from the system's files, which system updates keep current. FoundationEssentials knows no named zone
/// such as `Europe/Berlin`. Linking ICU for them would make a static program about four times as large, and its zones
/// would no longer follow the system's updates.
///
/// - Source: RFC 8536, the Time Zone Information Format, version 2 and later.
package struct Zone: Hashable, Sendable {
    struct Change: Hashable, Sendable {
        let time: Int64
        /// The offset from UTC that applies from `time` on.
        let offset: Int64
    }

    /// A range of time with a constant offset from UTC.
    struct Period {
        let times: Range<Int64>
        let offset: Int64
    }

    /// A stand-in for infinity: later than any supported time, but small enough that arithmetic cannot overflow.
    private static let distantFuture: Int64 = 1 << 60
    private static let largestOffset: Int64 = 26 * 3_600

    /// The changes of offset, in chronological order. The first entry precedes every supported time.
    private var changes = [Change(time: -distantFuture, offset: 0)]
    /// The recurring rule that applies after the last entry of `changes`.
    private var rule: ZoneRule?

    static let utc = Zone()

    private init() {}

    init(_ rule: ZoneRule) { self.rule = rule }

    /// Parses a TZif file. Returns `nil` if the file is invalid, or if it counts leap seconds, which the system clock
    /// does not.
    package init?(file: [UInt8]) {
        var reader = ByteReader(file)
        // `read` throws only if the file is truncated.
        guard (try? read(&reader)) == true else { return nil }
    }

    private mutating func read(_ reader: inout ByteReader) throws(DecodingError) -> Bool {
        // The file holds its data twice, first with 4-byte and then with 8-byte times. Skip the first block.
        guard let short = try Counts(&reader) else { return false }
        try reader.skip(5 * short.changes + 6 * short.kinds + short.otherBytes)
        guard let counts = try Counts(&reader) else { return false }
        var times: [Int64] = []
        var kinds: [Int] = []
        var offsets: [Int64] = []
        for _ in 0..<counts.changes { times.append(try reader.readInt64()) }
        for _ in 0..<counts.changes { kinds.append(Int(try reader.readByte())) }
        for _ in 0..<counts.kinds {
            offsets.append(Int64(try reader.readInt32()))
            try reader.skip(2)
        }
        try reader.skip(counts.otherBytes)
        guard let first = offsets.first, offsets.allSatisfy({ abs($0) <= Self.largestOffset }),
            kinds.allSatisfy({ $0 < offsets.count }),
            zip([-Self.distantFuture] + times, times + [Self.distantFuture]).allSatisfy({ $0 < $1 })
        else { return false }
        changes = [Change(time: -Self.distantFuture, offset: first)]
        changes += zip(times, kinds).map { Change(time: $0, offset: offsets[$1]) }
        let footer = reader.bytes[reader.offset...]
        guard footer.count >= 2, footer.first == UInt8(ascii: "\n"), footer.last == footer.first else { return false }
        rule = ZoneRule(String(decoding: footer.dropFirst().dropLast(), as: UTF8.self))
        return rule != nil || footer.count == 2
    }

    func period(at time: Int64) -> Period {
        var known = changes
        if let rule, let last = changes.last, last.time <= time {
            let ruled = rule.changes(around: CalendarDay(second: time).date.year).filter { $0.time > last.time }
            known = [changes.count == 1 ? Change(time: last.time, offset: rule.standard) : last] + ruled
        }
        let index = known.lastIndex { $0.time <= time } ?? 0
        let end = index + 1 < known.count ? known[index + 1].time : Self.distantFuture
        return Period(times: known[index].time..<end, offset: known[index].offset)
    }

    /// The header of a TZif data block, which gives the sizes of the block's tables.
    private struct Counts {
        let changes: Int
        let kinds: Int
        /// The size of the zone abbreviations and the standard and UT indicators, which the parser skips.
        let otherBytes: Int

        init?(_ reader: inout ByteReader) throws(DecodingError) {
            // The magic number is "TZif" in ASCII.
            guard try reader.readInt32() == 0x545A_6966 else { return nil }
            try reader.skip(16)
            var counts: [Int] = []
            for _ in 0..<6 { counts.append(Int(try reader.readInt32())) }
            guard counts.allSatisfy({ $0 >= 0 }), counts[2] == 0 else { return nil }
            (changes, kinds, otherBytes) = (counts[3], counts[4], counts[0] + counts[1] + counts[5])
        }
    }
}
