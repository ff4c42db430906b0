/// The version information that the tool, the servers and the packages all use.
package enum Release {
    /// The version number, which must match `CHANGELOG.md` and the Git tag.
    package static let version = "0.5.0"
    /// The date of this version, which is provisional until the version is tagged. It is shown wherever Apache
    /// ZooKeeper's servers show their build date.
    package static let day = CalendarDay(year: 2027, month: 1, day: 9)
    /// ``day`` in the form `2027-01-31`.
    package static let date = String(CalendarDay.isoText(second: day.number * CalendarDay.seconds).prefix(10))
}
