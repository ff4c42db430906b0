import ConclaveBackup
import ConclaveCommandKit
import ConclaveCore
import Testing

@Suite("Parsing restore points")
struct RestorePointTextTests {
    /// 2026-12-25 18:20:22 UTC, a Friday.
    private static let second: Int64 = 1_798_222_822_000

    /// On a machine whose clock shows 19:20:22 CET then, and whose day is three days later.
    private func read(_ text: String) -> String? {
        let moment = try? RestorePointText.parse(
            text, now: WallTime(milliseconds: Self.second + 259_200_000),
            local: {
                $0 / 1_000 == Self.second / 1_000 ? "2026-12-25 19:20:22.\(String(1_000 + $0 % 1_000).dropFirst())" : ""
            },
            zoneName: { _ in "CET" })
        return moment.map { "\($0)" }
    }

    @Test("The common timestamp formats and relative ages for one instant all parse to the same restore point")
    func spellings() {
        let whole = [
            "2026-12-25T18:20:22+0000", "2026-12-25 18:20:22 +00:00", "2026-12-25 18:20:22 UTC", "2026-12-25t18:20:22z",
            "2026-12-25 20:20:22+02", "2026-12-25 14:50:22 -0330", "2026-12-25 19:20:22 UTC+01:00", "20261225T182022Z",
            "2026-12-25 18:20:22 +0000 UTC", "2026-12-25 21:20:22 +0300 MSK", "2026/12/25 19:20:22",
            "Fri Dec 25 18:20:22 UTC 2026", "Fri Dec 25 19:20:22 CET 2026", "Fri Dec 25 06:20:22 PM UTC 2026",
            "Sat Dec 26 12:20:22 AM +06 2026", "Fri, 25 Dec 2026 18:20:22 GMT", "Fri Dec 25 19:20:22 2026 +0100",
            "Fri 2026-12-25 19:20:22 CET", "Dec 25 19:20:22", "December 25, 2026 7:20:22pm", " [2026-12-25 19:20:22]\n",
            "@1798222822", "3d ago", "3 days ago", "2 days 24 hours ago", "71h 60min ago", "259200 seconds ago",
        ]
        for text in whole { #expect(read(text) == "time(\(Self.second))", "\(text)") }
        let fine = [
            "2026-12-25T18:20:22.030999999Z", "2026-12-25 18:20:22.030123+00:00", "2026-12-25 19:20:22,030",
            "2026.12.25 19:20:22.03", "@1798222822.0309", "@1798222822030",
        ]
        for text in fine { #expect(read(text) == "time(\(Self.second + 30))", "\(text)") }
        #expect(read("an hour ago") == read("1h ago") && read("1h ago") != nil)
        #expect(read("Dec 31 00:00 UTC") == read("2025-12-31 00:00Z") && read("Dec 31 00:00 UTC") != nil)
    }

    @Test("An ambiguous, contradictory or malformed timestamp is refused as a restore point")
    func refusals() {
        let texts = [
            "12/11/2026 18:20:22 UTC", "25.12.2026 18:20 UTC", "Thu Dec 25 18:20:22 UTC 2026",
            "2026-12-25 19:20:22 IST",
            "2026-12-25 18:20:22 +0100 UTC", "2026-12-25 18:20:22 PM UTC", "2026-12-25 18:20:22. UTC", "18:20:22 UTC",
            "2026-12-25 18:20:22 18:20:22Z", "2026-13-01 10:00Z", "2026-12-00 10:00Z", "2026-12-25 18:20.5Z",
            "1798222822",
            "@", "@-1", "@17982228220", "ago", "1 2 days ago", "2 months ago", "yesterday", "2026-12-25 18:20:٢٢Z",
        ]
        for text in texts { #expect(read(text) == nil, "\(text)") }
    }
}
