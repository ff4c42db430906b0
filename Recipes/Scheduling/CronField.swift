/// One field of a cron expression, as a set of small numbers.
struct CronField: Hashable, Sendable {
    enum Kind: String {
        case second, minute, hour, day, month, weekday

        var range: ClosedRange<Int> {
            switch self {
            case .second, .minute: 0...59
            case .hour: 0...23
            case .day: 1...31
            case .month: 1...12
            case .weekday: 0...7
            }
        }

        /// The number of distinct values, after which the field wraps around. There are 7 weekdays, because Sunday is
        /// both 0 and 7.
        var period: Int { self == .weekday ? 7 : range.count }

        var names: [Substring] {
            switch self {
            case .second, .minute, .hour, .day: []
            case .month:
                "january february march april may june july august september october november december".split(
                    separator: " ")
            case .weekday: "sunday monday tuesday wednesday thursday friday saturday".split(separator: " ")
            }
        }
    }

    /// The value that represents `L`, the last day of the month, in the day field.
    static let lastDay = 0
    static let lastWeek = 6

    /// Returns the value that represents a weekday's first to fifth occurrence in a month, or its last occurrence for
    /// `lastWeek`.
    static func weekday(_ weekday: Int, week: Int) -> Int { 7 * week + weekday % 7 }

    private var bits: UInt64 = 0
    /// Whether the field begins with `*`. As in cron, it counts as a wildcard even if a step follows.
    let isWildcard: Bool

    /// Parses a field. The text must be in lower case.
    init(_ text: Substring, _ kind: Kind) throws(TimetableError) {
        let text = text == "?" && (kind == .day || kind == .weekday) ? "*" : text
        isWildcard = text.hasPrefix("*")
        for item in text.split(separator: ",", omittingEmptySubsequences: false) {
            for number in try Self.numbers(item, kind) { bits |= 1 << number }
        }
    }

    func contains(_ number: Int) -> Bool { bits >> number & 1 == 1 }

    func first(from number: Int) -> Int? { bits >> number == 0 ? nil : number + (bits >> number).trailingZeroBitCount }

    private static func numbers(_ item: Substring, _ kind: Kind) throws(TimetableError) -> [Int] {
        if kind == .day, item == "l" { return [lastDay] }
        if kind == .weekday, item.count > 1, item.hasSuffix("l") {
            return [weekday(try number(item.dropLast(), kind), week: lastWeek)]
        }
        if kind == .weekday, case (let day, let week?) = divide(item, at: "#") {
            guard let week = Int(week), (1...5).contains(week) else {
                throw TimetableError("the number after # must be from 1 to 5")
            }
            return [weekday(try number(day, kind), week: week)]
        }
        let (span, stepText) = divide(item, at: "/")
        guard let step = Int(stepText ?? "1"), (1...kind.period).contains(step) else {
            throw TimetableError("the step of the \(kind.rawValue) must be from 1 to \(kind.period)")
        }
        var (first, last) = (kind.range.lowerBound, kind.range.upperBound)
        if span != "*" {
            let (from, to) = divide(span, at: "-")
            first = try number(from, kind)
            if let to { last = try number(to, kind) } else if stepText == nil { last = first }
        }
        let lowest = kind.range.lowerBound
        // A range such as 22-2 or fri-mon wraps around.
        return stride(from: first, through: last < first ? last + kind.period : last, by: step).map {
            lowest + ($0 - lowest) % kind.period
        }
    }

    private static func number(_ text: Substring, _ kind: Kind) throws(TimetableError) -> Int {
        let (range, names) = (kind.range, kind.names)
        if let index = names.firstIndex(where: { text.count >= 3 && $0.hasPrefix(text) }) {
            return range.lowerBound + index
        }
        if let number = Int(text), range.contains(number) { return number }
        let byName = names.first.map { " or a name such as \($0.prefix(3))" } ?? ""
        throw TimetableError(
            "the \(kind.rawValue) must be from \(range.lowerBound) to \(range.upperBound)\(byName), not \"\(text)\"")
    }

    private static func divide(_ text: Substring, at mark: Character) -> (Substring, Substring?) {
        guard let place = text.firstIndex(of: mark) else { return (text, nil) }
        return (text[..<place], text[place...].dropFirst())
    }
}
