import ConclaveCore

/// Splits a timetable's text into the expression and the time zone, which may come before or after the expression.
///
/// - Source: `CRON_TZ=` of cronie, and `TZ=` as Kubernetes' cron library takes it.
struct TimetableText {
    /// The expression without the zone, with its words separated by single spaces.
    let expression: String
    let zone: String?

    init(_ text: String) throws(TimetableError) {
        var words = text.split(whereSeparator: \.isWhitespace)
        var zones: [String] = []
        if let first = words.first, let mark = ["CRON_TZ=", "TZ="].first(where: first.uppercased().hasPrefix) {
            zones.append(words.removeFirst().dropFirst(mark.count).filter { $0 != "\"" && $0 != "'" })
        }
        if Self.endsWithZone(words) { zones.append(String(words.removeLast())) }
        guard Set(zones).count <= 1 else { throw TimetableError("it names two time zones") }
        expression = words.joined(separator: " ")
        zone = zones.first
    }

    /// Returns the interval of an expression such as `@every 90s`; `nil` for any other kind of expression.
    func interval() throws(TimetableError) -> Duration? {
        let words = expression.lowercased().split(separator: " ")
        guard words.first == "@every" else { return nil }
        guard words.count == 2, let interval = WrittenDuration.parse(String(words[1])) else {
            throw TimetableError("an interval looks like '@every 90s' or '@every 1h30m'")
        }
        return interval
    }

    private static func endsWithZone(_ words: [Substring]) -> Bool {
        guard let last = words.last, last.first == "<" || last.first?.isLetter == true else { return false }
        if words[0].hasPrefix("@") { return words.count == (words[0].lowercased() == "@every" ? 3 : 2) }
        guard words.count == 6 else { return words.count == 7 }
        // The sixth word may be a weekday, possibly mistyped, so treat it as a zone only if it looks like one.
        guard (try? CronField(last.lowercased()[...], .weekday)) == nil else { return false }
        // The caller parses the word again, and throws the error then.
        return last.split(separator: "/").dropFirst().first?.first?.isLetter == true
            || (try? Zone.named(String(last))) != nil
    }
}
