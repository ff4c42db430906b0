import ConclaveCore

/// A yearly daylight saving rule, such as `CET-1CEST,M3.5.0,M10.5.0/3`. All times and offsets are seconds.
///
/// - Source: the variable `TZ` of POSIX, with the extensions of RFC 8536, 3.3.1.
struct ZoneRule: Hashable, Sendable {
    private enum Day: Hashable, Sendable {
        /// A weekday in the given week of a month. Week 5 means that weekday's last occurrence.
        case inMonth(Int, week: Int, weekday: Int)
        /// A day of the year from 1 to 365, never counting 29 February.
        case julian(Int)
        /// A day of the year from 0 to 365, counting 29 February in leap years.
        case counted(Int)

        func number(in year: Int64) -> Int64 {
            switch self {
            case .counted(let day): return CalendarDay(year: year, month: 1).number + Int64(day)
            case .julian(let day):
                return CalendarDay(year: year, month: day < 60 ? 1 : 3).number + Int64(day < 60 ? day - 1 : day - 60)
            case .inMonth(let month, let week, let weekday):
                let first = CalendarDay(year: year, month: month)
                let day = first.number + Int64((weekday - first.weekday + 7) % 7 + 7 * (week - 1))
                return week < 5 || day < CalendarDay(year: year, month: month + 1).number ? day : day - 7
            }
        }
    }

    private struct Yearly: Hashable, Sendable {
        let day: Day
        /// The time of the change, in seconds after midnight UTC on `day`.
        let time: Int64
        let offset: Int64
    }

    let standard: Int64
    private var yearly: [Yearly] = []

    init?(_ text: String) {
        let parts = text.split(separator: ",", omittingEmptySubsequences: false)
        var rest = parts[0]
        guard let behind = Self.afterName(&rest).flatMap({ Self.seconds($0, hours: 24) }) else { return nil }
        standard = -behind
        if rest.isEmpty, parts.count == 1 { return }
        guard parts.count == 3, let text = Self.afterName(&rest), rest.isEmpty,
            let summer = text.isEmpty ? behind - 3_600 : Self.seconds(text, hours: 24),
            let begin = Self.yearly(parts[1], from: -behind, to: -summer),
            let end = Self.yearly(parts[2], from: -summer, to: -behind)
        else { return nil }
        yearly = [begin, end]
    }

    /// Returns the changes of offset from two years before `year` to two years after it, in chronological order.
    func changes(around year: Int64) -> [Zone.Change] {
        var changes: [Zone.Change] = []
        for year in year - 2...year + 2 {
            for one in yearly {
                changes.append(
                    .init(time: one.day.number(in: year) * CalendarDay.seconds + one.time, offset: one.offset))
            }
        }
        return changes.sorted { $0.time < $1.time }
    }

    /// Consumes a zone abbreviation and the offset after it, and returns the offset's text, which may be empty.
    private static func afterName(_ rest: inout Substring) -> Substring? {
        let length = rest.first == "<" ? rest.prefix { $0 != ">" }.count + 1 : rest.prefix { $0.isLetter }.count
        guard length >= 3 else { return nil }
        let number = rest.dropFirst(length).prefix { !$0.isLetter && $0 != "<" }
        rest = rest[number.endIndex...]
        return number
    }

    /// Parses `[-]hours[:minutes[:seconds]]` into seconds. `hours` is the largest hour allowed.
    private static func seconds(_ text: Substring, hours: Int) -> Int64? {
        let isNegative = text.first == "-"
        guard let parts = numbers(text.dropFirst(isNegative ? 1 : 0), ":", [0...hours, 0...59, 0...59]) else {
            return nil
        }
        let total = zip(parts, [3_600, 60, 1]).reduce(0) { $0 + $1.0 * $1.1 }
        return Int64(isNegative ? -total : total)
    }

    private static func yearly(_ text: Substring, from before: Int64, to offset: Int64) -> Yearly? {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard let time = seconds(parts.count == 2 ? parts[1] : "2", hours: 167), let day = day(parts[0]) else {
            return nil
        }
        return Yearly(day: day, time: time - before, offset: offset)
    }

    private static func day(_ text: Substring) -> Day? {
        if text.first == "J" { return numbers(text.dropFirst(), ".", [1...365]).map { .julian($0[0]) } }
        if text.first != "M" { return numbers(text, ".", [0...365]).map { .counted($0[0]) } }
        guard let parts = numbers(text.dropFirst(), ".", [1...12, 1...5, 0...6]), parts.count == 3 else { return nil }
        return .inMonth(parts[0], week: parts[1], weekday: parts[2])
    }

    /// Parses one to `ranges.count` numbers separated by `mark`. Returns `nil` unless each number lies in its range.
    private static func numbers(_ text: Substring, _ mark: Character, _ ranges: [ClosedRange<Int>]) -> [Int]? {
        let numbers = text.split(separator: mark, omittingEmptySubsequences: false).map { Int($0) ?? -1 }
        return numbers.count <= ranges.count && zip(ranges, numbers).allSatisfy({ $0.contains($1) }) ? numbers : nil
    }
}
