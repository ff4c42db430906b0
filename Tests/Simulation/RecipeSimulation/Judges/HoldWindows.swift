import ConclaveCore

/// In true time, no two clients with conflicting holds may act as the holder at the same moment.
///
/// A client may act from its grant until it is told that the hold has ended, but not beyond its hold window. It
/// measures that window on its own clock, which keeps running while the process is paused. Source: S5 of the safety
/// statement, `Safety.md`.
struct HoldWindows: RecipeJudge {
    static let name = "S5: windows of holders do not overlap"

    private struct RequestPadding {
        let belief: RecipeJournal.ValidInterval
        let hold: RecipeRun.Hold
    }

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places {
            let stretches = (run.holds + run.modes).filter { $0.holding.path == place.path }.flatMap { hold in
                hold.validIntervals.filter { $0.from < $0.until }.map { RequestPadding(belief: $0, hold: hold) }
            }
            var open: [RequestPadding] = []
            for stretch in stretches.sorted(by: { $0.belief.from < $1.belief.from }) {
                open.removeAll { $0.belief.until <= stretch.belief.from }
                if let other = open.first(where: {
                    $0.hold.moment != stretch.hold.moment && $0.hold.excludes(stretch.hold)
                }) {
                    let microseconds = (other.belief.until - stretch.belief.from) / 1_000
                    return "\(stretch.hold.holding.node) was held from \(stretch.belief.from / 1_000) µs on, while "
                        + "\(other.hold.holding.node) was for another \(microseconds) µs"
                }
                open.append(stretch)
            }
        }
        return nil
    }
}
