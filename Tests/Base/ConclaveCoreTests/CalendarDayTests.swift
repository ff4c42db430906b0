import ConclaveCore
import Testing

@Suite("Calendar days")
struct CalendarDayTests {
    @Test(
        "A time is formatted by the Gregorian calendar, also before 1582 and after 9999",
        arguments: [
            (Int64(0), "1970-01-01T00:00:00"), (-1, "1969-12-31T23:59:59"), (951_782_400, "2000-02-29T00:00:00"),
            (4_107_542_400, "2100-03-01T00:00:00"), (-12_219_292_801, "1582-10-14T23:59:59"),
            (253_402_300_800, "10000-01-01T00:00:00"),
        ])
    func text(second: Int64, text: String) { #expect(CalendarDay.isoText(second: second) == text) }

    @Test("A time is formatted as Java formats it")
    func java() { #expect(CalendarDay.javaText(second: 951_786_123) == "Tue Feb 29 01:02:03 UTC 2000") }

    @Test("A day is found again from its date, over the whole range of timestamps")
    func roundTrip() {
        for milliseconds in (Int64(-128)..<128).map({ $0 << 56 }) {
            let day = CalendarDay(second: milliseconds / 1_000)
            #expect(CalendarDay(year: day.date.year, month: day.date.month, day: day.date.day) == day)
        }
    }

    @Test("A thirteenth month and a day beyond the month's end carry over")
    func carry() {
        #expect(CalendarDay(year: 2399, month: 13) == CalendarDay(year: 2400, month: 1))
        #expect(CalendarDay(year: 2027, month: 2, day: 30) == CalendarDay(year: 2027, month: 3, day: 2))
    }
}
