import ConclaveCore

/// Two conflicting holds never overlap at any zxid.
///
/// A hold lasts from the state in which the client saw its grant until the transaction that removes its node. With
/// respect to a later hold of the same session, or after an early release, it already ends with its release. Source:
/// `Safety.md`, S1 and, for readers and writers, the recipe for shared locks in ZooKeeper's documentation.
struct MutualExclusion: RecipeJudge {
    static let name = "S1: conflicting holders never overlap"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places {
            var open: [(hold: RecipeRun.Hold, end: Zxid)] = []
            for hold in run.holds(at: place).sorted(by: { ($0.seenAt, $0.moment) < ($1.seenAt, $1.moment) }) {
                open.removeAll { $0.end <= hold.seenAt }
                if let other = open.first(where: { $0.hold.excludes(hold) && !run.wasPassedOn($0.hold, to: hold) })?
                    .hold
                {
                    return
                        "\(hold.holding.node) was seen to hold at \(hold.seenAt), while \(other.holding.node) still did"
                }
                open.append((hold, run.end(of: hold)))
            }
        }
        return nil
    }
}
