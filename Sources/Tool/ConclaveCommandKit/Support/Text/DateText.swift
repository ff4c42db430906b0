import ConclaveCore
import ConclaveLibC

/// Formats timestamps, given in milliseconds since 1970, in the machine's time zone (`TZ`).
package enum DateText {
    /// As Java prints dates: `Sat Nov 21 04:03:19 UTC 2026`.
    package static func java(_ milliseconds: Int64) -> String {
        var zone = [CChar](repeating: 0, count: 64)
        var fields = local(milliseconds)
        // The result is ignored: if the zone's name does not fit, the zeroed buffer gives an empty name.
        strftime(&zone, zone.count, "%Z", &fields)
        let name = String(decoding: zone.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
        return CalendarDay.javaText(second: second(milliseconds) + Int64(fields.tm_gmtoff), zone: name)
    }

    /// Formats local time with milliseconds: `2026-11-21 04:03:19.042`.
    package static func precise(_ milliseconds: Int64) -> String {
        let shown = second(milliseconds) + Int64(local(milliseconds).tm_gmtoff)
        return CalendarDay.isoText(second: shown, separator: " ") + fraction(milliseconds)
    }

    /// Formats local time with milliseconds and the UTC offset, at a fixed width: `2026-11-21T04:03:19.042+01:00`.
    static func zoned(_ milliseconds: Int64) -> String {
        let offsetSeconds = Int64(local(milliseconds).tm_gmtoff)
        return CalendarDay.isoText(second: second(milliseconds) + offsetSeconds) + fraction(milliseconds)
            + offset(offsetSeconds)
    }

    /// Returns the RFC 3339 text (`2026-11-21T04:03:19+01:00`) and the weekday (`Sat`) in a zone that is
    /// `offsetSeconds` ahead of UTC.
    static func iso(_ milliseconds: Int64, offsetSeconds: Int64) -> (text: String, weekday: String) {
        let shown = second(milliseconds) + offsetSeconds
        let time = CalendarDay.isoText(second: shown) + (milliseconds % 1_000 == 0 ? "" : fraction(milliseconds))
        return (time + offset(offsetSeconds), String(CalendarDay(second: shown).weekdayName))
    }

    private static func local(_ milliseconds: Int64) -> tm {
        var seconds = time_t(second(milliseconds))
        var fields = tm()
        // localtime_r fails only for years that do not fit; the fields then stay zero.
        localtime_r(&seconds, &fields)
        return fields
    }

    private static func second(_ milliseconds: Int64) -> Int64 { milliseconds.dividedDown(by: 1_000) }

    /// The milliseconds within the second, from `.000` to `.999`, even for times before 1970.
    private static func fraction(_ milliseconds: Int64) -> String {
        "." + String(2_000 + milliseconds % 1_000).dropFirst()
    }

    /// An offset from UTC, such as `+01:00`.
    private static func offset(_ seconds: Int64) -> String {
        let minutes = abs(seconds) / 60
        return
            "\(seconds < 0 ? "-" : "+")\(String(100 + minutes / 60).dropFirst()):\(String(100 + minutes % 60).dropFirst())"
    }
}
