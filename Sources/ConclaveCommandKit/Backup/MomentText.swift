import ConclaveCore
import ConclaveStorage

/// The moments of a backup, as people type and read them.
package enum MomentText {
    /// Reads `latest`, `0x100000a3f`, `10m ago`, or a time such as `2026-03-01 14:05:09.250`.
    ///
    /// A time is local, as `conclave log` prints it, unless `Z` or an offset follows.
    /// - Parameter local: prints milliseconds since 1970 as a local time.
    package static func parse(
        _ text: String, now: WallTime, local: (Int64) -> String = DateText.precise
    ) throws(UsageError) -> RestoreOrder.Moment {
        if text == "latest" { return .latest }
        if text.hasPrefix("0x"), let zxid = zxid(text) { return .zxid(zxid) }
        if text.hasSuffix(" ago"), let age = DurationText.parse(String(text.dropLast(4))) {
            return .time(now.milliseconds - age.wholeMilliseconds)
        }
        let zone = text.dropFirst(11).drop { !"Z+-".contains($0) }
        guard let shown = clock(text.dropLast(zone.count)), let offset = offset(zone) else {
            throw UsageError(
                "--to must be a zxid such as 0x100000a3f, a time such as \"2026-03-01 14:05:09\" or \"10m ago\", "
                    + "or latest, not \"\(text)\"")
        }
        guard zone.isEmpty else { return .time(shown - offset) }
        // Every time zone is a number of quarter hours away.
        let matches = (-56...56).map { shown + Int64($0) * 900_000 }.filter { clock(local($0)[...]) == shown }
        guard matches.count == 1 else {
            throw UsageError("the clocks were changed around \(text); add an offset such as +01:00, or Z")
        }
        return .time(matches[0])
    }

    /// Hexadecimal as zxids are printed, or decimal as tokens are.
    static func zxid(_ text: String) -> Zxid? {
        let number = text.hasPrefix("0x") ? Int64(text.dropFirst(2), radix: 16) : Int64(text)
        return number.flatMap { $0 >= 0 ? Zxid(rawValue: $0) : nil }
    }

    /// What can be restored, and what cannot.
    static func lines(_ catalog: BackupCatalog) -> [String] {
        var rows: [[String]] = []
        var before: BackupPart?
        for range in catalog.ranges {
            let (since, until) = (DateText.precise(range.sinceMilliseconds), DateText.precise(range.untilMilliseconds))
            if let before { rows.append(["gap", "between \(before.end) and \(range.start)"]) }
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

    /// Date and time as milliseconds, as if they were UTC.
    private static func clock(_ text: Substring) -> Int64? {
        guard [16, 19, 21, 22, 23].contains(text.count),
            let fields = numbers(
                text + "0000-00-00 00:00:00.000".dropFirst(text.count), like: "0000-00-00 00:00:00.000"),
            (1...12).contains(fields[1]), fields[3] < 24, fields[4] < 60, fields[5] < 60
        else { return nil }
        let day = CalendarDay(year: fields[0], month: Int(fields[1]), day: Int(fields[2]))
        guard day.day == fields[2] else { return nil }
        let minutes = (day.number * 24 + fields[3]) * 60 + fields[4]
        return (minutes * 60 + fields[5]) * 1000 + fields[6]
    }

    private static func offset(_ zone: Substring) -> Int64? {
        if zone.isEmpty || zone == "Z" { return 0 }
        guard zone.first != "Z", let fields = numbers(zone.dropFirst(), like: "00:00"), fields[0] < 24, fields[1] < 60
        else { return nil }
        let minutes = fields[0] * 60 + fields[1]
        return (zone.first == "-" ? -minutes : minutes) * 60_000
    }

    private static func numbers(_ text: Substring, like shape: String) -> [Int64]? {
        let found = text.map { character -> Character in
            character.isASCII && character.isNumber ? "0" : character == "T" ? " " : character
        }
        return String(found) == shape ? text.split { !$0.isNumber }.compactMap { Int64($0) } : nil
    }
}
