public import ConclaveCore

/// The times at which a job is due: a cron expression in a time zone, or an interval.
///
/// ```swift
/// let nightly = try Timetable("0 3 * * *", timeZone: "Europe/Berlin")
/// let often = try Timetable(every: .seconds(90))
/// ```
///
/// When the clocks change, an expression that names hour and minute is due once: a time that is left out comes with the
/// change, and a time that comes twice counts the first time. An expression whose hour or minute begins with `*` follows
/// the clock as it is. Source: cron(8) of Vixie cron.
public struct Timetable: Hashable, Sendable, CustomStringConvertible {
    private enum Form: Hashable, Sendable {
        case cron(CronExpression, Zone)
        case interval(milliseconds: Int64)
    }

    /// From 1970 to the end of the year 9999, in milliseconds.
    static let times: ClosedRange<Int64> = 0...253_402_300_799_999

    private let form: Form
    /// The expression and its zone, `0 3 * * * Europe/Berlin`, or the interval, `@every 90s`.
    public let description: String

    /// The times of a cron expression; <doc:CronSchedules> has its form.
    ///
    /// - Parameters:
    ///   - expression: minute, hour, day, month and weekday, with seconds in front if you like. It may name its zone, after
    ///     `CRON_TZ=` in front or as its last word. Every ``description`` is taken, so `@every 90s` too.
    ///   - timeZone: a name of the system's database, which is read now, or a rule such as `CET-1CEST,M3.5.0,M10.5.0/3`.
    /// - Throws: `badArguments`, which says what is wrong; also for a day that never comes.
    public init(_ expression: String, timeZone: String = "UTC") throws(ZooKeeperError) {
        try self.init(expression, zone: timeZone == "UTC" ? nil : timeZone)
    }

    /// - Parameter zone: `nil` if none was asked for beside the expression.
    package init(_ expression: String, zone: String?) throws(ZooKeeperError) {
        let interval: Duration
        do throws(TimetableProblem) {
            let text = try TimetableText(expression)
            if let own = text.zone, let zone, own != zone {
                throw TimetableProblem("it names another time zone than \(zone)")
            }
            guard let every = try text.interval() else {
                let name = text.zone ?? zone ?? "UTC"
                self.init(
                    .cron(try CronExpression(text.expression), try Zone.named(name)), text.expression + " " + name)
                return
            }
            guard text.zone ?? zone == nil else { throw TimetableProblem("an interval has no time zone") }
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

    /// The multiples of an interval since 1970, so that all machines mean the same times.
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

    /// The first due time after a moment, both in milliseconds since 1970; `nil` if there is none before the year 10000.
    public func next(afterMilliseconds moment: Int64) -> Int64? {
        let moment = min(max(moment, -1), Self.times.upperBound)
        let next: Int64? =
            switch form {
            case .interval(let interval): (moment.dividedDown(by: interval) + 1) * interval
            case .cron(let cron, let zone):
                Self.first(of: cron, in: zone, from: moment.dividedDown(by: 1_000) + 1).map { $0 * 1_000 }
            }
        return next.flatMap { Self.times.contains($0) ? $0 : nil }
    }

    /// The next so many due times after a moment, all in milliseconds since 1970; fewer if the year 10000 comes first.
    public func next(_ count: Int, afterMilliseconds moment: Int64) -> [Int64] {
        Array(sequence(first: moment) { next(afterMilliseconds: $0) }.dropFirst().prefix(max(0, count)))
    }

    /// How many seconds the clocks of its zone are ahead of UTC at a moment.
    package func offsetSeconds(atMilliseconds moment: Int64) -> Int64 {
        guard case .cron(_, let zone) = form else { return 0 }
        return zone.period(at: moment.dividedDown(by: 1_000)).offset
    }

    /// The last due time of a stretch that begins with one. By halving, so that a long outage costs no more than a short one.
    func last(in stretch: ClosedRange<Int64>) -> Int64 {
        var (last, end) = (stretch.lowerBound, stretch.upperBound)
        while last < end {
            let middle = last + (end - last) / 2
            if let next = next(afterMilliseconds: middle), next <= end { last = next } else { end = middle }
        }
        return last
    }

    /// In seconds. Goes from one change of the clocks to the next.
    private static func first(of cron: CronExpression, in zone: Zone, from start: Int64) -> Int64? {
        var start = start
        while start <= times.upperBound / 1_000 {
            let period = zone.period(at: start)
            var shown = start + period.offset
            let change = period.times.lowerBound
            if cron.isFixedTime, change > 0 {
                // Fixed times go on from what the clocks showed when they were set.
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
