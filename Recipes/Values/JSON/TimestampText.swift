import ConclaveCore

/// Parses the ISO 8601 dates that people and other programs write into JSON.
///
/// Foundation's `.iso8601` refuses `2027-03-01` and a time without seconds, and accepts 30 February and trailing text.
enum TimestampText {
    /// Returns the seconds since 1970, or `nil` if the text is not a date.
    ///
    /// The text is a day such as `2027-03-01`, which means midnight UTC, or a day and a time such as
    /// `2027-03-01T09:30:00.25+01:00`. Seconds are optional. A time needs `Z` or an offset, because replicas in
    /// different time zones would otherwise disagree.
    static func seconds(_ text: String) -> Double? {
        var rest = ArraySlice(text.utf8)
        func take(_ characters: String) -> Bool {
            guard let first = rest.first, characters.utf8.contains(first) else { return false }
            rest.removeFirst()
            return true
        }
        func number(_ width: Int, in range: ClosedRange<Int>) -> Int? {
            let digits = rest.prefix(width)
            guard digits.count == width, digits.allSatisfy(isDigit) else { return nil }
            rest.removeFirst(width)
            let number = digits.reduce(0) { $0 * 10 + Int($1 - 0x30) }
            return range.contains(number) ? number : nil
        }

        guard let year = number(4, in: 0...9_999), take("-"), let month = number(2, in: 1...12), take("-"),
            let day = number(2, in: 1...days(year, month + 1) - days(year, month))
        else { return nil }
        var seconds = (days(year, month) + day - 1) * 86_400
        if rest.isEmpty { return Double(seconds) }

        guard take("Tt "), let hour = number(2, in: 0...23), take(":"), let minute = number(2, in: 0...59) else {
            return nil
        }
        seconds += hour * 3_600 + minute * 60
        var fraction = 0.0
        if take(":") {
            guard let second = number(2, in: 0...60) else { return nil }
            seconds += second
            if take(".,") {
                let digits = rest.prefix(while: isDigit)
                guard !digits.isEmpty, let value = Double("0." + String(decoding: digits, as: UTF8.self)) else {
                    return nil
                }
                rest.removeFirst(digits.count)
                fraction = value
            }
        }

        if !take("Zz") {
            let sign = rest.first == UInt8(ascii: "-") ? -1 : 1
            guard take("+-"), let hours = number(2, in: 0...23) else { return nil }
            guard let minutes = take(":") || !rest.isEmpty ? number(2, in: 0...59) : 0 else { return nil }
            seconds -= sign * (hours * 3_600 + minutes * 60)
        }
        return rest.isEmpty ? Double(seconds) + fraction : nil
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }

    /// Returns the days from 1970 to the first day of a month in the Gregorian calendar. Month 13 is the next January.
    private static func days(_ year: Int, _ month: Int) -> Int {
        Int(CalendarDay(year: Int64(year), month: month).number)
    }
}
