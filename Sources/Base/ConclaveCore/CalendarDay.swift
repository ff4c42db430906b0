/// A date in the Gregorian calendar. The conversions use 400-year cycles whose years begin on 1 March, so that a leap
/// day is the last day of its year.
package struct CalendarDay: Hashable, Sendable {
    /// Days since 1970-01-01.
    package let number: Int64
    package let year: Int64
    /// The month, from 1 to 12.
    package let month: Int
    /// The day of the month, from 1 to 31.
    package let day: Int

    package static let seconds: Int64 = 86_400

    package init(number: Int64) {
        let shifted = number + 719_468
        let era = shifted.dividedDown(by: 146_097)
        let dayOfEra = shifted - era * 146_097
        let yearOfEra = (dayOfEra - dayOfEra / 1460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let shiftedMonth = (5 * dayOfYear + 2) / 153
        self.number = number
        day = Int(dayOfYear - (153 * shiftedMonth + 2) / 5) + 1
        month = Int(shiftedMonth < 10 ? shiftedMonth + 3 : shiftedMonth - 9)
        year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0)
    }

    /// Creates the date that contains a Unix time, given in seconds.
    package init(second: Int64) { self.init(number: second.dividedDown(by: Self.seconds)) }

    /// Creates a date from its components. `month` may be 13, which means January of the next year.
    package init(year: Int64, month: Int, day: Int = 1) {
        let years = month <= 2 ? year - 1 : year
        let leapDays = years.dividedDown(by: 4) - years.dividedDown(by: 100) + years.dividedDown(by: 400)
        let dayOfYear = (153 * (month > 2 ? month - 3 : month + 9) + 2) / 5 + day - 1
        self.init(number: 365 * years + leapDays + Int64(dayOfYear) - 719_468)
    }

    /// The day of the week, from 0 for Sunday to 6 for Saturday.
    package var weekday: Int { Int(((number + 4) % 7 + 7) % 7) }

    /// The abbreviated day of the week, from `Sun` to `Sat`.
    package var weekdayName: Substring { "SunMonTueWedThuFriSat".dropFirst(weekday * 3).prefix(3) }

    /// A time on this day as Java prints it: `Sat Nov 21 04:07:50 UTC 2026`.
    package func javaText(secondOfDay second: Int, zone: String) -> String {
        let two = { (number: Int) in number < 10 ? "0\(number)" : "\(number)" }
        let name = "JanFebMarAprMayJunJulAugSepOctNovDec".dropFirst(month * 3 - 3).prefix(3)
        let clock = "\(two(second / 3_600)):\(two(second / 60 % 60)):\(two(second % 60))"
        return "\(weekdayName) \(name) \(two(day)) \(clock) \(zone) \(year)"
    }

    package var firstOfNextMonth: CalendarDay { CalendarDay(year: year, month: month + 1) }
}

extension Int64 {
    /// Divides by a positive number, rounding towards negative infinity.
    package func dividedDown(by divisor: Int64) -> Int64 { self / divisor - (self % divisor < 0 ? 1 : 0) }
}
