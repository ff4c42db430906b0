import ConclaveCore

/// A UTC time with a resolution of one second, in the years 0 to 9999.
package struct CalendarTime: Comparable, Sendable, CustomStringConvertible {
    /// The number of seconds since 1970.
    package let seconds: Int64

    package init(_ wall: WallTime) { seconds = wall.milliseconds / 1000 }

    private init(seconds: Int64) { self.seconds = seconds }

    /// Reads `YYMMDDHHMMSSZ` or `YYYYMMDDHHMMSSZ`. Source: RFC 5280, 4.1.2.5.
    init(_ value: DER) throws(SecurityError) {
        let digits = value.content.dropLast().map { Int64($0) - 0x30 }
        guard digits.count == (value.tag == DER.Tag.utcTime ? 12 : 14), digits.allSatisfy({ 0...9 ~= $0 }) else {
            throw DER.malformed
        }
        var pairs: [Int64] = stride(from: 0, to: digits.count, by: 2).map { digits[$0] * 10 + digits[$0 + 1] }
        if pairs.count == 6 { pairs.insert(pairs[0] < 50 ? 20 : 19, at: 0) }
        guard (1...12).contains(pairs[2]), (1...31).contains(pairs[3]) else { throw DER.malformed }
        let year = pairs[0] * 100 + pairs[1]
        let days = CalendarDay(year: year, month: Int(pairs[2]), day: Int(pairs[3])).number
        seconds = days * CalendarDay.seconds + pairs[4...].reduce(0) { $0 * 60 + $1 }
    }

    package func adding(days: Int) -> CalendarTime { adding(seconds: Int64(days) * CalendarDay.seconds) }

    package func adding(seconds more: Int64) -> CalendarTime { CalendarTime(seconds: seconds + more) }

    package static func < (left: Self, right: Self) -> Bool { left.seconds < right.seconds }

    /// The time formatted like `2026-11-21 04:03:19 UTC`.
    package var description: String { CalendarDay.isoText(second: seconds, separator: " ") + " UTC" }

    var der: [UInt8] {
        let text = Array((CalendarDay.isoText(second: seconds).filter(\.isNumber) + "Z").utf8)
        return CalendarDay(second: seconds).date.year < 2050
            ? DER.make(DER.Tag.utcTime, Array(text[2...])) : DER.make(DER.Tag.generalizedTime, text)
    }
}
