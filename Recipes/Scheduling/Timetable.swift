public import ConclaveCore

#if canImport(FoundationEssentials)
public import FoundationEssentials
#else
public import Foundation
#endif

/// The times at which a job is due: a cron expression in a time zone, or an interval.
///
/// ```swift
/// let nightly = try Timetable("0 3 * * *", timeZone: "Europe/Berlin")
/// let often = try Timetable(every: .seconds(90))
/// ```
///
/// When the clocks change, an expression with a fixed hour and minute is due once. A skipped local time is due at the
/// moment of the change, and a repeated local time is due at its first occurrence. An expression whose hour or minute
/// begins with `*` simply follows the local clock. Source: cron(8) of Vixie cron.
public struct Timetable: Hashable, Sendable, CustomStringConvertible {
    private enum Form: Hashable, Sendable {
        case cron(CronExpression, Zone)
        case interval(milliseconds: Int64)
    }

    /// The supported range of times in milliseconds, from 1970 to the end of the year 9999.
    static let times: ClosedRange<Int64> = 0...253_402_300_799_999

    private let form: Form
    /// The expression and its zone, `0 3 * * * Europe/Berlin`, or the interval, `@every 90s`.
    public let description: String

    /// Parses a cron expression; <doc:CronSchedules> describes the syntax.
    ///
    /// - Parameters:
    ///   - expression: minute, hour, day, month and weekday, optionally preceded by seconds. It may name its time zone,
    ///     in a leading `CRON_TZ=` or as its last word. Any ``description`` is accepted, including `@every 90s`.
    ///   - timeZone: a name in the system's time zone database, which is read now, or a rule such as
    ///     `CET-1CEST,M3.5.0,M10.5.0/3`.
    /// - Throws: `badArguments`, with an explanation, if the expression is invalid or matches no date.
    public init(_ expression: String, timeZone: String = "UTC") throws(ZooKeeperError) {
        try self.init(expression, zone: timeZone == "UTC" ? nil : timeZone)
    }

    /// Parses an expression. `zone` is `nil` if the caller gave no separate time zone.
    package init(_ expression: String, zone: String?) throws(ZooKeeperError) {
        let interval: Duration
        do throws(TimetableError) {
            let text = try TimetableText(expression)
            if let own = text.zone, let zone, own != zone {
                throw TimetableError("it names another time zone than \(zone)")
            }
            guard let every = try text.interval() else {
                let name = text.zone ?? zone ?? "UTC"
                self.init(
                    .cron(try CronExpression(text.expression), try Zone.named(name)), text.expression + " " + name)
                return
            }
            guard text.zone ?? zone == nil else { throw TimetableError("an interval has no time zone") }
            interval = every
        } catch {
            let text = expression.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            throw ZooKeeperError(.badArguments, message: "timetable \"\(text)\": \(error.reason)".visible())
        }
        try self.init(every: interval)
    }

    private init(_ form: Form, _ description: String) {
        self.form = form
        self.description = description
    }

    /// Creates a timetable that is due at every multiple of the interval since 1970, so that all machines agree on the
    /// times.
    ///
    /// - Throws: `badArguments` for less than a millisecond.
    public init(every interval: Duration) throws(ZooKeeperError) {
        let milliseconds = interval.wholeMilliseconds
        guard milliseconds >= 1 else {
            throw ZooKeeperError(.badArguments, message: "the interval of a timetable must be at least a millisecond")
        }
        form = .interval(milliseconds: milliseconds)
        description = "@every " + (milliseconds % 1_000 == 0 ? "\(milliseconds / 1_000)s" : "\(milliseconds)ms")
    }

    /// The first due time after a moment; `nil` if there is none before the year 10000.
    public func next(after moment: Date) -> Date? {
        next(afterMilliseconds: moment.milliseconds).map(Date.init(milliseconds:))
    }

    /// Returns the next `count` due times after `moment`, or fewer if the year 10000 comes first.
    public func next(_ count: Int, after moment: Date) -> [Date] {
        next(count, afterMilliseconds: moment.milliseconds).map(Date.init(milliseconds:))
    }

    /// The first due time after a moment, both in milliseconds since 1970; `nil` if there is none before the year
    /// 10000.
    package func next(afterMilliseconds moment: Int64) -> Int64? {
        let moment = min(max(moment, -1), Self.times.upperBound)
        let next: Int64? =
            switch form {
            case .interval(let interval): (moment.dividedDown(by: interval) + 1) * interval
            case .cron(let cron, let zone):
                Self.first(of: cron, in: zone, from: moment.dividedDown(by: 1_000) + 1).map { $0 * 1_000 }
            }
        return next.flatMap { Self.times.contains($0) ? $0 : nil }
    }

    /// Returns the next `count` due times after a moment, in milliseconds since 1970; fewer if the year 10000 comes
    /// first.
    package func next(_ count: Int, afterMilliseconds moment: Int64) -> [Int64] {
        Array(sequence(first: moment) { next(afterMilliseconds: $0) }.dropFirst().prefix(max(0, count)))
    }

    /// Returns how many seconds the timetable's time zone is ahead of UTC at a moment.
    package func offsetSeconds(atMilliseconds moment: Int64) -> Int64 {
        guard case .cron(_, let zone) = form else { return 0 }
        return zone.period(at: moment.dividedDown(by: 1_000)).offset
    }

    /// Returns the last due time in a range that starts at a due time. Uses binary search, so that catching up after a
    /// long outage stays cheap.
    func last(in stretch: ClosedRange<Int64>) -> Int64 {
        var (last, end) = (stretch.lowerBound, stretch.upperBound)
        while last < end {
            let middle = last + (end - last) / 2
            if let next = next(afterMilliseconds: middle), next <= end { last = next } else { end = middle }
        }
        return last
    }

    /// Returns the first match at or after `start`, in seconds since 1970. Searches one period of constant UTC offset
    /// at a time.
    private static func first(of cron: CronExpression, in zone: Zone, from start: Int64) -> Int64? {
        var start = start
        while start <= times.upperBound / 1_000 {
            let period = zone.period(at: start)
            var shown = start + period.offset
            let change = period.times.lowerBound
            if cron.isFixedTime, change > 0 {
                // For fixed times, resume from the local time just before the clocks changed, so that no time is
                // skipped or repeated.
                let shownBefore = change + zone.period(at: change - 1).offset
                shown = start == change ? shownBefore : max(shown, shownBefore)
            }
            guard let found = cron.first(from: shown) else { return nil }
            let time = max(found - period.offset, start)
            if period.times.contains(time) { return time }
            start = period.times.upperBound
        }
        return nil
    }
}
