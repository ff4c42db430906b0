import ConclaveCore
import Foundation
import Testing

@testable import Recipes

@Suite("Timetables")
struct TimetableTests {
    private static let berlinFile = FileManager.default.contents(atPath: "/usr/share/zoneinfo/Europe/Berlin")
    private static let rules = [
        "Europe/Berlin": "CET-1CEST,M3.5.0,M10.5.0/3", "America/New_York": "EST5EDT,M3.2.0,M11.1.0",
        "Australia/Lord_Howe": "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0",
    ]

    /// Checks that each of the times, which are of UTC, is the next after the one before it.
    private func follows(_ table: Timetable, _ times: String) throws {
        let moments = try times.split(separator: " ").map { text in
            Int64(try Date(text + (text.count == 16 ? ":00Z" : "Z"), strategy: .iso8601).timeIntervalSince1970) * 1_000
        }
        for (before, due) in zip(moments, moments.dropFirst()) {
            for moment in [before, (before + due) / 2, due - 1] {
                #expect(table.next(afterMilliseconds: moment) == due, "\(table)")
            }
        }
        #expect(table.last(in: moments[1]...moments[moments.count - 1] + 999) == moments.last)
    }

    @Test(
        "Cron expressions yield the same due times as cron",
        arguments: [
            (" 0  3\t* * *\r\n", "2026-12-31T03:00 2027-01-01T03:00"),
            ("*/25 9-10 * * MON-fri", "2026-12-25T10:20 2026-12-25T10:25 2026-12-25T10:50 2026-12-28T09:00"),
            ("0 0 13 * 5", "2027-01-02T00:00 2027-01-08T00:00 2027-01-13T00:00 2027-01-15T00:00"),
            ("0 0 */2 * 5", "2027-01-01T00:00 2027-01-15T00:00 2027-01-29T00:00"),
            ("0 0 29 feb *", "2095-01-01T00:00 2096-02-29T00:00 2104-02-29T00:00"),
            ("0 0 L * ?", "2028-01-31T00:00 2028-02-29T00:00 2028-03-31T00:00"),
            ("0 0 * * 5L,mon#2", "2027-01-01T00:00 2027-01-11T00:00 2027-01-29T00:00 2027-02-08T00:00"),
            ("0 23-1 * * 7", "2026-12-24T00:00 2026-12-27T00:00 2026-12-27T01:00 2026-12-27T23:00 2027-01-03T00:00"),
            ("10/30 * * * * *", "2026-12-31T23:59:10 2026-12-31T23:59:40 2027-01-01T00:00:10"),
            ("@weekly", "2026-12-24T00:00 2026-12-27T00:00 2027-01-03T00:00"),
        ])
    func times(_ expression: String, _ times: String) throws { try follows(try Timetable(expression), times) }

    @Test(
        "Across daylight saving changes a fixed time is due once, and wildcard times follow the clock",
        arguments: [
            ("Europe/Berlin", "30 2 * * *", "2027-03-27T01:30 2027-03-28T01:00 2027-03-29T00:30"),
            ("Europe/Berlin", "0,30 2,3 * * *", "2027-03-28T00:00 2027-03-28T01:00 2027-03-28T01:30 2027-03-29T00:00"),
            ("Europe/Berlin", "30 2 * * *", "2027-10-30T00:30 2027-10-31T00:30 2027-11-01T01:30"),
            ("Europe/Berlin", "30 2 * * *", "2027-10-31T01:10 2027-11-01T01:30"),
            ("Europe/Berlin", "30 * * * *", "2027-10-30T23:30 2027-10-31T00:30 2027-10-31T01:30 2027-10-31T02:30"),
            ("America/New_York", "30 2 * * *", "2027-03-13T07:30 2027-03-14T07:00 2027-03-15T06:30"),
            ("America/New_York", "*/30 2 * * *", "2027-03-13T07:30 2027-03-15T06:00"),
            ("America/New_York", "0 1 * * *", "2027-11-06T05:00 2027-11-07T05:00 2027-11-08T06:00"),
            ("Australia/Lord_Howe", "15 2 * * *", "2027-10-01T15:45 2027-10-02T15:30 2027-10-03T15:15"),
            ("Australia/Lord_Howe", "45 1 * * *", "2027-04-02T14:45 2027-04-03T14:45 2027-04-04T15:15"),
            (
                "Australia/Lord_Howe", "45 * * * *",
                "2027-04-03T13:45 2027-04-03T14:45 2027-04-03T15:15 2027-04-03T16:15"
            ),
        ])
    func changes(_ zone: String, _ expression: String, _ times: String) throws {
        try follows(try Timetable(expression, timeZone: try #require(Self.rules[zone])), times)
        if Self.berlinFile != nil { try follows(try Timetable(expression, timeZone: zone), times) }
    }

    @Test(
        "UTC offsets from the system's time zone files match Foundation's, even after the last listed transition",
        .enabled(if: berlinFile != nil),
        arguments: Array(rules.keys) + ["Asia/Kolkata", "Europe/Dublin"])
    func files(_ name: String) throws {
        let (ours, theirs) = (try Zone.named(name), try #require(TimeZone(identifier: name)))
        var time: Int64 = 946_684_800
        while time < 2_500_000_000 {
            let period = ours.period(at: time)
            for second in [time, min(period.times.upperBound - 1, 2_500_000_000)] {
                #expect(period.offset == theirs.secondsFromGMT(for: Date(timeIntervalSince1970: Double(second))))
            }
            time = period.times.upperBound
        }
    }

    @Test(
        "An invalid cron expression or time zone is refused with a message that names the problem",
        arguments: [
            ("0 3 * *", "UTC", "4 of the 5 fields"), ("0 24 * * *", "UTC", "hour must be from 0 to 23, not \"24\""),
            ("*/90 * * * *", "UTC", "step of the minute"), ("0 0 30 2 *", "UTC", "no date matches"),
            ("0 0 0 1 * mon", "UTC", "either the day or the weekday"), ("@reboot", "UTC", "short forms"),
            ("1, * * * *", "UTC", "minute"), ("@daily", "Europe/Berlim", "is not known"),
            ("@daily", "UTC+2", "is not known"), ("0 3 * * * Europe/Berlim", "UTC", "time zone \"Europe/Berlim\""),
            ("CRON_TZ=Asia/Tokyo @daily", "Europe/Berlin", "another time zone"), ("0 0 3 * * mno", "UTC", "weekday"),
            ("TZ=UTC @daily Asia/Tokyo", "UTC", "two time zones"), ("0 0 3 * * ? 2030", "UTC", "7 fields"),
            ("@every 5s UTC", "UTC", "no time zone"), ("@every week", "UTC", "looks like"), ("CRON_TZ=", "UTC", "0 of"),
            ("@daily", "../zoneinfo/UTC", "not the name"),
        ])
    func refusals(_ expression: String, _ zone: String, _ reason: String) {
        let error = #expect(throws: ZooKeeperError.self) { try Timetable(expression, timeZone: zone) }
        #expect(error?.code == .badArguments && error?.message.contains(reason) == true)
    }

    @Test(
        "Equivalent spellings of a timetable give the same times, and its description can be parsed back",
        arguments: [
            ("CRON_TZ=CET-1CEST,M3.5.0,M10.5.0/3 0 3 * * *", "0 3 * * * CET-1CEST,M3.5.0,M10.5.0/3"),
            ("TZ=\"Etc/UTC\"\t@daily", "0 0 * * *"), ("0 0 * January-March Monday,tues", "0 0 * 1-3 1,2 UTC"),
            ("@EVERY 1m30s", "@every 90000ms"), ("0 0 3 * * mon/2", "0 0 3 * * 1,3,5,7 utc"),
        ])
    func spellings(_ one: String, _ other: String) throws {
        let tables = try [one, other].map { try Timetable($0) }
        let times = tables.map { $0.next(400, afterMilliseconds: 1_800_000_000_000) }
        #expect(times[0].count == 400 && times[0] == times[1])
        #expect(try tables.map { try Timetable($0.description) } == tables)
    }

    @Test("Interval timetables count from 1970, and extreme intervals and moments do not overflow")
    func intervals() throws {
        #expect(try Timetable(every: .seconds(90)).next(afterMilliseconds: 90_000) == 180_000)
        #expect(try Timetable(every: .seconds(Int64.max)).next(afterMilliseconds: 0) == nil)
        #expect(throws: ZooKeeperError(.badArguments)) { try Timetable(every: .microseconds(999)) }
        for table in [try Timetable(every: .seconds(1)), try Timetable("@daily")] {
            #expect(table.next(afterMilliseconds: .min) == 0 && table.next(afterMilliseconds: .max) == nil)
        }
    }

    @Test("Randomly damaged cron expressions, zone rules and zone files are refused or give consistent times")
    func damage() {
        var random = SeededRandom(seed: 15)
        func damaged(_ bytes: [UInt8], with others: [UInt8]) -> [UInt8] {
            var bytes = bytes
            let place = Int.random(in: bytes.indices, using: &random)
            bytes.replaceSubrange(place...place, with: others.shuffled(using: &random).prefix(Int(random.next() % 3)))
            return bytes
        }
        let marks = Array("0123459*/,-#L?:.<>JM ".utf8)
        var taken = 0
        for round in 0..<600 {
            var texts = ["*/5 1-3 1,L * 5#2", "<+03>-3<+04>,J80/-1,M10.5.0/25"]
            texts[round % 2] = String(decoding: damaged(Array(texts[round % 2].utf8), with: marks), as: UTF8.self)
            let second = Int64.random(in: 0..<4_000_000_000, using: &random)
            if let table = try? Timetable(texts[0], timeZone: texts[1]) {
                taken += 1
                #expect(table.next(afterMilliseconds: second * 1_000) ?? 0 > second * 1_000, "\(table)")
            }
            guard let file = Self.berlinFile, let zone = Zone(file: damaged(Array(file), with: [0, 127, 128, 255]))
            else { continue }
            #expect(zone.period(at: second).times.contains(second))
        }
        #expect(taken > 50)
    }
}
