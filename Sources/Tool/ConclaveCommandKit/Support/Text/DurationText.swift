/// Formats durations for people.
package enum DurationText {
    /// Formats a duration with three significant digits, as in `870 µs`, `12.3 ms` or `4.21 s`. Durations of a minute
    /// or more use two units, as in `3 min 20 s`, `2 h 5 min` or `4 d 3 h`.
    package static func format(_ duration: Duration) -> String {
        let seconds = Double(duration.components.seconds) + Double(duration.components.attoseconds) / 1e18
        if seconds < 0.000_999_5 { return "\(Int((seconds * 1e6).rounded())) µs" }
        if seconds < 0.999_5 { return digits(seconds * 1000) + " ms" }
        if seconds < 59.95 { return digits(seconds) + " s" }
        let whole = Int(seconds.rounded())
        if whole < 3600 { return pair(whole / 60, "min", whole % 60, "s") }
        if whole < 86_400 { return pair(whole / 3600, "h", whole % 3600 / 60, "min") }
        return pair(whole / 86_400, "d", whole % 86_400 / 3600, "h")
    }

    private static func pair(_ large: Int, _ largeUnit: String, _ small: Int, _ smallUnit: String) -> String {
        small == 0 ? "\(large) \(largeUnit)" : "\(large) \(largeUnit) \(small) \(smallUnit)"
    }

    private static func digits(_ value: Double) -> String {
        let places = value < 9.995 ? 2 : value < 99.95 ? 1 : 0
        return fixed(value, places: places)
    }

    /// Formats a number with `places` decimal places.
    package static func fixed(_ value: Double, places: Int) -> String {
        var scale = 1
        for _ in 0..<places { scale *= 10 }
        let scaled = Int((value * Double(scale)).rounded())
        guard places > 0 else { return "\(scaled)" }
        let fraction = String(abs(scaled % scale))
        return "\(scaled / scale)." + String(repeating: "0", count: places - fraction.count) + fraction
    }
}
