#if canImport(FoundationEssentials)
internal import FoundationEssentials
#else
internal import Foundation
#endif

/// A day in the Gregorian calendar, which is extended to all earlier years as in ISO 8601.
///
/// Foundation's calendar is Julian before 1582 and has a limited range. The Gregorian calendar repeats every 400 years,
/// so Foundation is asked about the corresponding day in the years 2000 to 2399.
package struct CalendarDay: Hashable, Sendable {
    /// Days since 1970-01-01.
    package let number: Int64

    package static let seconds: Int64 = 86_400
    private static let cycleDays: Int64 = 146_097
    /// The number of 2000-01-01.
    private static let cycleStart: Int64 = 10_957
    private static let calendar = {
        var calendar = Calendar(identifier: .gregorian)
        calendar.timeZone = .gmt
        return calendar
    }()

    package init(number: Int64) { self.number = number }

    /// Creates the day that contains a Unix time, given in seconds.
    package init(second: Int64) { number = second.dividedDown(by: Self.seconds) }

    /// Creates a day from its date. `month` may be 13, and `day` may lie beyond the month's end; both carry over.
    package init(year: Int64, month: Int, day: Int = 1) {
        let cycles = (year - 2000).dividedDown(by: 400)
        guard let first = Self.calendar.date(from: DateComponents(year: Int(year - cycles * 400), month: month)) else {
            preconditionFailure("the year \(year) has no month \(month)")
        }
        number = Int64(first.timeIntervalSince1970) / Self.seconds + cycles * Self.cycleDays + Int64(day - 1)
    }

    /// The year, the month from 1 to 12, and the day of the month from 1 to 31.
    package var date: (year: Int64, month: Int, day: Int) {
        let (midnight, years) = withinCycle
        let parts = Self.calendar.dateComponents([.year, .month, .day], from: midnight)
        guard let year = parts.year, let month = parts.month, let day = parts.day else {
            preconditionFailure("the day \(number) has no date")
        }
        return (Int64(year) + years, month, day)
    }

    /// The day of the week, from 0 for Sunday to 6 for Saturday.
    package var weekday: Int { Int(((number + 4) % 7 + 7) % 7) }

    /// The abbreviated day of the week, from `Sun` to `Sat`.
    package var weekdayName: Substring { "SunMonTueWedThuFriSat".dropFirst(weekday * 3).prefix(3) }

    /// Formats a Unix time in seconds as in ISO 8601, without a zone: `2026-11-21T04:07:50`.
    package static func isoText(second: Int64, separator: Character = "T") -> String {
        let day = CalendarDay(second: second)
        let (midnight, years) = day.withinCycle
        let text = midnight.addingTimeInterval(Double(second - day.number * seconds)).formatted(.iso8601)
        let year = years == 0 ? String(text.prefix(4)) : String(day.date.year)
        return "\(year)\(text.dropFirst(4).prefix(6))\(separator)\(text.dropLast().suffix(8))"
    }

    /// Formats a Unix time in seconds as Java does: `Sat Nov 21 04:07:50 UTC 2026`. `zone` is only a label.
    package static func javaText(second: Int64, zone: String = "UTC") -> String {
        let (day, text) = (CalendarDay(second: second), isoText(second: second, separator: " "))
        let date = day.date
        let month = "JanFebMarAprMayJunJulAugSepOctNovDec".dropFirst(date.month * 3 - 3).prefix(3)
        return "\(day.weekdayName) \(month) \(text.suffix(11)) \(zone) \(date.year)"
    }

    /// The start of the corresponding day in the years 2000 to 2399, and how many years later this day is.
    private var withinCycle: (midnight: Date, years: Int64) {
        let cycles = (number - Self.cycleStart).dividedDown(by: Self.cycleDays)
        return (Date(timeIntervalSince1970: Double((number - cycles * Self.cycleDays) * Self.seconds)), cycles * 400)
    }
}

extension Int64 {
    /// Divides by a positive number, rounding towards negative infinity.
    package func dividedDown(by divisor: Int64) -> Int64 { self / divisor - (self % divisor < 0 ? 1 : 0) }
}
