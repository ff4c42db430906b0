import ConclaveArguments
import ConclaveBackup
import ConclaveCore
import ConclaveStorage

/// Parses and formats the restore points of a backup.
package enum RestorePointText {
    /// Parses `latest`, `0x100000a3f`, `10m ago`, `@1798222822`, or a timestamp such as `2026-03-01 14:05:09.250`.
    ///
    /// A time is local, as `conclave log` prints it, unless it has an offset or says UTC.
    /// - Parameters:
    ///   - local: prints milliseconds since 1970 as a local time.
    ///   - zoneName: the name of the local time zone at such a time.
    package static func parse(
        _ text: String, now: WallTime, local: (Int64) -> String = DateText.precise,
        zoneName: (Int64) -> String = {
            DateText.java($0).split(separator: " ").dropFirst(4).first.map(String.init) ?? ""
        }
    ) throws(UsageError) -> RestoreOptions.Moment {
        let words = text.lowercased().split(whereSeparator: \.isWhitespace)
        if words == ["latest"] { return .latest }
        if words.count == 1, words[0].hasPrefix("0x"), let zxid = zxid(String(words[0])) { return .zxid(zxid) }
        if words.count == 1, words[0].hasPrefix("@"), let time = unixTime(words[0].dropFirst()) { return .time(time) }
        if words.last == "ago", let age = age(words.dropLast()) {
            return .time(now.milliseconds - age.wholeMilliseconds)
        }
        guard let pasted = ParsedTimestamp(text), let shown = pasted.clock(now: now) else {
            throw UsageError(
                "--to must be a zxid such as 0x100000a3f, a time such as \"2026-03-01 14:05:09\", \"10m ago\" or "
                    + "@1798222822, or latest, not \"\(text)\"")
        }
        if let offset = pasted.offset { return .time(shown - offset) }
        // Find the instants with this local time by trying every UTC offset. All offsets are multiples of 15 minutes.
        var matches = (-56...56).map { shown + Int64($0) * 900_000 }
            .filter { ParsedTimestamp(local($0))?.clock(now: now) == shown }
        if let name = pasted.zoneName {
            // Zone abbreviations are ambiguous, so accept only the abbreviation of this machine's time zone.
            matches.removeAll { zoneName($0).lowercased() != name }
            if matches.isEmpty {
                throw UsageError(
                    "\(name.uppercased()) is not this machine's time zone on that date; give an offset such as +01:00")
            }
        }
        guard matches.count == 1 else {
            throw UsageError("the clocks were changed around \(text); add an offset such as +01:00, or Z")
        }
        return .time(matches[0])
    }

    /// Parses a zxid in hexadecimal with `0x`, or in decimal, which is how fencing tokens are printed.
    static func zxid(_ text: String) -> Zxid? {
        let number = text.hasPrefix("0x") ? Int64(text.dropFirst(2), radix: 16) : Int64(text)
        return number.flatMap { $0 >= 0 ? Zxid(rawValue: $0) : nil }
    }

    /// Returns a table of the backup's restorable ranges, unconfirmed ranges and gaps.
    static func lines(_ catalog: BackupCatalog) -> [String] {
        var rows: [[String]] = []
        var before: BackupPart?
        for range in catalog.ranges {
            let (since, until) = (DateText.precise(range.sinceMilliseconds), DateText.precise(range.untilMilliseconds))
            if let before {
                let note = RestoreOptions.liesBetween(before.end, and: range.start) ? ["the servers were restored"] : []
                rows.append(["gap", "between \(before.end) and \(range.start)"] + note)
            }
            if range.committed >= range.end || range.committed < range.start {
                let kind = range.committed < range.start ? "unconfirmed" : "restorable"
                rows.append([kind, "\(range.start) to \(range.end)", "\(since) to \(until)"])
            } else {
                rows.append(["restorable", "\(range.start) to \(range.committed)", "from \(since)"])
                rows.append(["unconfirmed", "after that to \(range.end)", "until \(until)"])
            }
            before = range
        }
        return rows.isEmpty ? ["nothing can be restored yet"] : Columns.table(rows)
    }

    /// Parses seconds since 1970, with an optional fraction, into milliseconds. A 13-digit number is read as
    /// milliseconds, like a node's `ctime`.
    private static func unixTime(_ text: Substring) -> Int64? {
        if let milliseconds = ParsedTimestamp.number(text, digits: 13...13) { return milliseconds }
        let whole = text.prefix { $0 != "." }
        guard let seconds = ParsedTimestamp.number(whole, digits: 1...10),
            let fraction = whole == text ? 0 : ParsedTimestamp.milliseconds(ofFraction: text.dropFirst(whole.count + 1))
        else { return nil }
        return seconds * 1_000 + fraction
    }

    /// Parses a duration such as `1h30m`, `1h 30min`, `90 minutes` or `an hour`.
    private static func age(_ words: ArraySlice<Substring>) -> Duration? {
        let units: [Substring: Substring] = [
            "day": "d", "hour": "h", "hr": "h", "minute": "m", "min": "m", "second": "s", "sec": "s",
            "millisecond": "ms",
        ]
        var text = ""
        for word in words {
            let number = word == "a" || word == "an" ? "1" : word.prefix { !$0.isLetter }
            let unit = word.dropFirst(word == "a" || word == "an" ? word.count : number.count)
            if !number.isEmpty, text.last?.isNumber == true { return nil }
            text += number
            text += units[unit] ?? (unit.last == "s" ? units[unit.dropLast()] : nil) ?? unit
        }
        return WrittenDuration.parse(text)
    }
}
