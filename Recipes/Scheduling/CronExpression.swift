import ConclaveCore

/// A parsed cron expression, which matches local dates and times and has no time zone.
///
/// - Source: crontab(5) of Vixie cron; seconds, `?`, `L` and `#` as Spring's `CronExpression` has them.
struct CronExpression: Hashable, Sendable {
    private let seconds: CronField
    private let minutes: CronField
    private let hours: CronField
    private let days: CronField
    private let months: CronField
    private let weekdays: CronField

    /// How many days to search for a match. The rarest date, 29 February on a given weekday, recurs within 40 years.
    private static let horizonDays: Int64 = 41 * 366

    init(_ text: String) throws(TimetableError) {
        let words = try Self.spelledOut(text.lowercased()).split(separator: " ")
        guard words.count == 5 || words.count == 6 else {
            throw TimetableError(
                "it has \(words.count)\(words.count < 5 ? " of" : " fields, not") the 5 fields minute, hour, day, month and weekday "
                    + "(6 with seconds in front)")
        }
        let fields = words.count == 5 ? ["0"] + words : words
        seconds = try CronField(fields[0], .second)
        minutes = try CronField(fields[1], .minute)
        hours = try CronField(fields[2], .hour)
        days = try CronField(fields[3], .day)
        months = try CronField(fields[4], .month)
        weekdays = try CronField(fields[5], .weekday)
        // With six fields, restricting both day and weekday is ambiguous: Spring requires both to match, cron either
        // one, and Quartz rejects the expression.
        guard words.count == 5 || days.isWildcard || weekdays.isWildcard else {
            throw TimetableError("with seconds, either the day or the weekday must be * or ?")
        }
        guard first(from: 0) != nil else { throw TimetableError("no date matches it") }
    }

    private static func spelledOut(_ text: String) throws(TimetableError) -> String {
        switch text {
        case "@yearly", "@annually": "0 0 1 1 *"
        case "@monthly": "0 0 1 * *"
        case "@weekly": "0 0 * * 0"
        case "@daily", "@midnight": "0 0 * * *"
        case "@hourly": "0 * * * *"
        case _ where text.hasPrefix("@"):
            throw TimetableError("the short forms are @yearly, @monthly, @weekly, @daily, @hourly and @every TIME")
        default: text
        }
    }

    /// Whether neither the hour nor the minute is a wildcard. Such a time is due exactly once on a day when the clocks
    /// change.
    var isFixedTime: Bool { !hours.isWildcard && !minutes.isWildcard }

    /// Returns the first matching time at or after `start`. Both are local wall-clock times, in seconds since 1970.
    func first(from start: Int64) -> Int64? {
        var day = CalendarDay(second: start)
        let last = day.number + Self.horizonDays
        var (year, month, dayOfMonth) = day.date
        while day.number <= last {
            let end = CalendarDay(year: year, month: month + 1)
            while months.contains(month), day != end {
                let midnight = day.number * CalendarDay.seconds
                if fits(dayOfMonth, weekday: day.weekday, left: end.number - day.number),
                    let time = firstOfDay(from: Int(max(0, start - midnight)))
                {
                    return midnight + Int64(time)
                }
                day = CalendarDay(number: day.number + 1)
                dayOfMonth += 1
            }
            (day, dayOfMonth) = (end, 1)
            (year, month) = month == 12 ? (year + 1, 1) : (year, month + 1)
        }
        return nil
    }

    /// - Parameter left: the number of days that the month has left, including this one.
    private func fits(_ day: Int, weekday: Int, left: Int64) -> Bool {
        let byDay = days.contains(day) || left == 1 && days.contains(CronField.lastDay)
        let byWeekday =
            weekdays.contains(weekday) || weekdays.contains(CronField.weekday(weekday, week: (day + 6) / 7))
            || left <= 7 && weekdays.contains(CronField.weekday(weekday, week: CronField.lastWeek))
        return days.isWildcard || weekdays.isWildcard ? byDay && byWeekday : byDay || byWeekday
    }

    private func firstOfDay(from start: Int) -> Int? {
        for hour in start / 3_600..<24 where hours.contains(hour) {
            for minute in max(0, start / 60 - hour * 60)..<60 where minutes.contains(minute) {
                let whole = hour * 3_600 + minute * 60
                if let second = seconds.first(from: max(0, start - whole)) { return whole + second }
            }
        }
        return nil
    }
}

/// The error for an invalid expression or time zone.
struct TimetableError: Error {
    let reason: String

    init(_ reason: String) { self.reason = reason }
}
