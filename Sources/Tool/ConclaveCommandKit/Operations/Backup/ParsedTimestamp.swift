import ConclaveCore

/// A date and time in a format that programs print: ISO 8601, RFC 3339, RFC 2822, `date`, Java, Go, log4j, git or
/// syslog.
///
/// Formats such as `03/01/2026` are rejected, because the order of day and month differs between countries.
struct ParsedTimestamp {
    /// The UTC offset in milliseconds, positive east of Greenwich, or `nil` if the text has none.
    private(set) var offset: Int64?
    /// The time zone abbreviation in lower case, such as `cet`. It is ignored if there is an offset.
    private(set) var zoneName: String?
    private var year: Int64?
    private var month: Int64?
    private var day: Int64?
    private var weekday: Int?
    /// Milliseconds since midnight.
    private var time: Int64?
    private var isAfternoon: Bool?

    private static let weekdays = ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"]
    private static let months = [
        "january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november",
        "december",
    ]
    private static let hour: Int64 = 3_600_000

    init?(_ text: String) {
        var characters = Array(text.lowercased())
        for index in characters.indices.dropFirst().dropLast() {
            let isInNumber = characters[index - 1].isNumber && characters[index + 1].isNumber
            if isInNumber ? "t_".contains(characters[index]) : characters[index] == "," { characters[index] = " " }
        }
        for word in String(characters).split(whereSeparator: { $0.isWhitespace || "[]()\"".contains($0) }) {
            guard take(word) else { return nil }
        }
    }

    /// Returns the date and time as milliseconds since 1970, treating them as UTC, or `nil` if they are invalid.
    ///
    /// - Parameter now: The current time. A date without a year means its latest occurrence up to tomorrow.
    func clock(now: WallTime) -> Int64? {
        guard let month, let day, var time, (1...12).contains(month) else { return nil }
        if let isAfternoon {
            guard (1...12).contains(time / Self.hour) else { return nil }
            time = time % (12 * Self.hour) + (isAfternoon ? 12 * Self.hour : 0)
        }
        let tomorrow = CalendarDay(second: now.milliseconds / 1_000 + CalendarDay.seconds).date
        let year = year ?? tomorrow.year - ((month, day) > (Int64(tomorrow.month), Int64(tomorrow.day)) ? 1 : 0)
        let date = CalendarDay(year: year, month: Int(month), day: Int(day))
        guard date.date == (year, Int(month), Int(day)), weekday ?? date.weekday == date.weekday else { return nil }
        return date.number * 24 * Self.hour + time
    }

    /// Converts the fractional digits of a second to milliseconds. Further digits are truncated, as in the servers'
    /// timestamps.
    static func milliseconds(ofFraction digits: Substring) -> Int64? {
        digits.isEmpty || !digits.allSatisfy(\.isNumber) ? nil : number((digits + "00").prefix(3), digits: 3...3)
    }

    static func number(_ text: Substring, digits: ClosedRange<Int>) -> Int64? {
        digits.contains(text.count) && text.allSatisfy(\.isNumber) ? Int64(text) : nil
    }

    private mutating func take(_ word: Substring) -> Bool {
        let isName = { (name: String) in word.count >= 3 && name.hasPrefix(word) }
        if let index = Self.weekdays.firstIndex(where: isName) { return Self.set(&weekday, index) }
        if let index = Self.months.firstIndex(where: isName) { return Self.set(&month, Int64(index + 1)) }
        if word == "am" || word == "pm" { return Self.set(&isAfternoon, word == "pm") }
        guard word.first?.isNumber == true else { return takeZone(word) }
        let front = word.prefix { $0.isNumber || ":.,".contains($0) }
        if front.contains(":") || day != nil && front.prefix(while: \.isNumber).count == 6 {
            let rest = word.dropFirst(front.count)
            return takeTime(front) && (rest.isEmpty || take(rest))
        }
        if let number = Self.number(word, digits: 1...2) { return Self.set(&day, number) }
        if let number = Self.number(word, digits: 4...4) { return Self.set(&year, number) }
        var fields = word.split(omittingEmptySubsequences: false) { "-/.".contains($0) }
        if fields.count == 1, word.count == 8 {
            fields = [word.prefix(4), word.dropFirst(4).prefix(2), word.suffix(2)]
        }
        return fields.count == 3 && Self.set(&year, Self.number(fields[0], digits: 4...4))
            && Self.set(&month, Self.number(fields[1], digits: 1...2))
            && Self.set(&day, Self.number(fields[2], digits: 1...2))
    }

    private mutating func takeTime(_ text: Substring) -> Bool {
        let whole = text.prefix { !".,".contains($0) }
        var fields = whole.split(separator: ":", omittingEmptySubsequences: false)
        if fields.count == 1 { fields = [whole.prefix(2), whole.dropFirst(2).prefix(2), whole.dropFirst(4)] }
        guard fields.count == 3 || fields.count == 2 && whole == text,
            let hours = Self.number(fields[0], digits: 1...2), let minutes = Self.number(fields[1], digits: 2...2),
            let seconds = fields.count == 2 ? 0 : Self.number(fields[2], digits: 2...2),
            let fraction = whole == text ? 0 : Self.milliseconds(ofFraction: text.dropFirst(whole.count + 1)),
            hours < 24, minutes < 60, seconds < 60
        else { return false }
        return Self.set(&time, hours * Self.hour + (minutes * 60 + seconds) * 1_000 + fraction)
    }

    private mutating func takeZone(_ word: Substring) -> Bool {
        let name = word.prefix(while: \.isLetter)
        let (shift, isUniversal) = (word.dropFirst(name.count), ["z", "ut", "utc", "gmt"].contains(name))
        if shift.isEmpty { return isUniversal ? agree(on: 0) : Self.set(&zoneName, String(name)) }
        guard name.isEmpty || isUniversal, shift.first == "+" || shift.first == "-" else { return false }
        let rest = shift.dropFirst(3)
        guard let hours = Self.number(shift.dropFirst().prefix(2), digits: 2...2), hours < 24,
            let minutes = rest.isEmpty ? 0 : Self.number(rest.dropFirst(rest.first == ":" ? 1 : 0), digits: 2...2),
            minutes < 60
        else { return false }
        return agree(on: (shift.first == "-" ? -60_000 : 60_000) * (hours * 60 + minutes))
    }

    /// Sets the offset. Repeating the same offset is allowed, because Go prints the zone twice: `+0000 UTC`.
    private mutating func agree(on milliseconds: Int64) -> Bool {
        offset == milliseconds || Self.set(&offset, milliseconds)
    }

    private static func set<Value>(_ field: inout Value?, _ value: Value?) -> Bool {
        guard field == nil, value != nil else { return false }
        field = value
        return true
    }
}
