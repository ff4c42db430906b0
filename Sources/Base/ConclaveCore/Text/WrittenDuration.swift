/// Parses human-readable durations in command-line options and timetables.
package enum WrittenDuration {
    private static let units: [(suffix: String, seconds: Double)] = [
        ("d", 86_400), ("h", 3600), ("m", 60), ("s", 1), ("ms", 0.001),
    ]
    private static let longestSeconds = 1e9

    /// Parses a duration such as `500ms`, `1.5s`, `2m`, `1h` or `1d`. A bare number means seconds, and units can be
    /// combined from largest to smallest, as in `1m30s`. Returns `nil` for anything else, including negative values.
    package static func parse(_ text: String) -> Duration? {
        if let seconds = number(text) { return duration(seconds) }
        var rest = text[...]
        var seconds = 0.0
        var next = units[...]
        while !rest.isEmpty {
            let digits = rest.prefix { $0.isNumber || $0 == "." }
            let suffix = rest.dropFirst(digits.count).prefix { $0.isLetter }
            guard let value = number(digits), let index = next.firstIndex(where: { $0.suffix == suffix }) else {
                return nil
            }
            seconds += value * next[index].seconds
            next = next[(index + 1)...]
            rest = rest.dropFirst(digits.count + suffix.count)
        }
        return text.isEmpty ? nil : duration(seconds)
    }

    /// Writes a duration in whole milliseconds, with the largest unit that divides it.
    package static func text(of duration: Duration) -> String {
        let milliseconds = duration.wholeMilliseconds
        for (suffix, seconds) in units where milliseconds != 0 && milliseconds.isMultiple(of: Int64(seconds * 1000)) {
            return "\(milliseconds / Int64(seconds * 1000))\(suffix)"
        }
        return "0s"
    }

    private static func number(_ digits: some StringProtocol) -> Double? {
        guard !digits.isEmpty, digits.allSatisfy({ $0.isASCII && ($0.isNumber || $0 == ".") }) else { return nil }
        return Double(digits)
    }

    private static func duration(_ seconds: Double) -> Duration? {
        seconds <= longestSeconds ? .milliseconds(Int64((seconds * 1000).rounded())) : nil
    }
}
