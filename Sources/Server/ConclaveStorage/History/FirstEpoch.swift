import ConclaveCore

/// Chooses the epoch with which a history begins, or goes on after a decision that can drop writes. An epoch is the
/// upper half of every fencing token, so this choice keeps tokens from coming back.
///
/// The epoch lies a margin above every epoch that the surviving files know. It is also at least the number of steps
/// that the wall clock has made since 2026, which covers the case that no file has survived. Tokens stay below 2^53,
/// and so are exact as doubles, while epochs stay below 2^21. The clock reaches that number in 2065.
package enum FirstEpoch {
    /// How many elections the lost servers may have held without the surviving files knowing of them.
    package static let margin = HistoryOrigin.leastSkip
    /// The time in which the clock's epoch grows by one.
    package static let stepMilliseconds: Int64 = 600_000
    /// 2026-01-01 00:00:00 UTC, in milliseconds since 1970.
    private static let originMilliseconds: Int64 = 1_767_225_600_000
    /// A wrong clock or a wrong peer can use up only half of the epochs.
    private static let limit = Int64(Int32.max / 2)

    /// - Parameter known: the highest epoch in which tokens may have been issued; `nil` if no earlier history is known.
    package static func choose(above known: Int64?, at time: WallTime) -> Int64 {
        let steps = (max(time.milliseconds, originMilliseconds) - originMilliseconds) / stepMilliseconds
        return min(max(1, steps, known.map { min($0, limit) + margin } ?? 0), limit)
    }

    /// The warning that announces a history which begins without data.
    package static func announcement(of epoch: Int64, at time: WallTime) -> String {
        "this server begins a new history with an empty tree, and with fencing tokens above \(epoch << 32); if this is "
            + "not the first start, the earlier data is missing: see docs/operations/Recovery.md"
            + (clockWarning(at: time).map { "; " + $0 } ?? "")
    }

    /// Returns a warning if the clock lies before this release, or more than 20 years after it.
    package static func clockWarning(at time: WallTime) -> String? {
        let day = CalendarDay(second: time.milliseconds / 1_000)
        guard day.number < Release.day.number || day.date.year > Release.day.date.year + 20 else { return nil }
        return
            "check the clock, which shows the year \(day.date.year) to a release of \(Release.date): fencing tokens are "
            + "taken from it, so an early clock can repeat them and a late one leaves them too high for good"
    }
}
