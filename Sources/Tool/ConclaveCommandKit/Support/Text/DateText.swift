import ConclaveCore
import ConclaveLibC

/// Formats timestamps, given in milliseconds since 1970, in the machine's time zone (`TZ`).
package enum DateText {
    /// As Java prints dates: `Sat Nov 21 04:03:19 UTC 2026`.
    package static func java(_ milliseconds: Int64) -> String {
        let time = local(milliseconds)
        var zone = [CChar](repeating: 0, count: 64)
        var fields = time
        // The result is ignored: if the zone's name does not fit, the zeroed buffer gives an empty name.
        strftime(&zone, zone.count, "%Z", &fields)
        let day = CalendarDay(year: Int64(time.tm_year) + 1900, month: Int(time.tm_mon) + 1, day: Int(time.tm_mday))
        let name = String(decoding: zone.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        return day.javaText(secondOfDay: Int((time.tm_hour * 60 + time.tm_min) * 60 + time.tm_sec), zone: name)
    }

    /// Formats local time with milliseconds: `2026-11-21 04:03:19.042`.
    package static func precise(_ milliseconds: Int64) -> String {
        let time = local(milliseconds)
        let date = "\(Int(time.tm_year) + 1900)-\(two(time.tm_mon + 1))-\(two(time.tm_mday))"
        let fraction = String(1000 + remainder(milliseconds)).dropFirst()
        return "\(date) \(clock(time)).\(fraction)"
    }

    /// Formats local time with milliseconds and the UTC offset, at a fixed width: `2026-11-21T04:03:19.042+01:00`.
    static func zoned(_ milliseconds: Int64) -> String {
        let whole = iso(milliseconds - remainder(milliseconds), offsetSeconds: Int64(local(milliseconds).tm_gmtoff))
            .text
        return "\(whole.dropLast(6)).\(String(1_000 + remainder(milliseconds)).dropFirst())\(whole.suffix(6))"
    }

    /// Returns the RFC 3339 text (`2026-11-21T04:03:19+01:00`) and the weekday (`Sat`) in a zone that is
    /// `offsetSeconds` ahead of UTC.
    static func iso(_ milliseconds: Int64, offsetSeconds: Int64) -> (text: String, weekday: String) {
        let second = (milliseconds - remainder(milliseconds)) / 1_000 + offsetSeconds
        let day = CalendarDay(second: second)
        let time = Int32(second - day.number * CalendarDay.seconds)
        let fraction = remainder(milliseconds) == 0 ? "" : "." + String(1_000 + remainder(milliseconds)).dropFirst()
        let minutes = Int32(abs(offsetSeconds) / 60)
        let date = "\(day.year)-\(two(Int32(day.month)))-\(two(Int32(day.day)))"
        let clock = "\(two(time / 3_600)):\(two(time / 60 % 60)):\(two(time % 60))\(fraction)"
        let offset = "\(offsetSeconds < 0 ? "-" : "+")\(two(minutes / 60)):\(two(minutes % 60))"
        return ("\(date)T\(clock)\(offset)", String(day.weekdayName))
    }

    private static func local(_ milliseconds: Int64) -> tm {
        var seconds = time_t((milliseconds - remainder(milliseconds)) / 1000)
        var fields = tm()
        // localtime_r fails only for years that do not fit; the fields then stay zero.
        localtime_r(&seconds, &fields)
        return fields
    }

    /// The milliseconds within the second, from 0 to 999, even for times before 1970.
    private static func remainder(_ milliseconds: Int64) -> Int64 {
        let remainder = milliseconds % 1000
        return remainder < 0 ? remainder + 1000 : remainder
    }

    private static func clock(_ time: tm) -> String { "\(two(time.tm_hour)):\(two(time.tm_min)):\(two(time.tm_sec))" }

    private static func two(_ number: Int32) -> String { number < 10 ? "0\(number)" : "\(number)" }
}
