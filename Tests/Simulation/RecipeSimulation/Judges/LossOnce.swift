/// The end of a hold is reported once, and before the same client gets a grant that conflicts with the hold.
///
/// Source: `Safety.md`, S9.
struct LossOnce: RecipeJudge {
    static let name = "S9: the end of a hold is told once, before any later grant"

    static func check(_ run: RecipeRun) -> String? {
        for (journal, isAlive) in run.journals {
            for (place, hold) in journal.holds.enumerated() {
                let node = hold.holding.node
                guard let end = hold.endings.first else {
                    // A killed process cannot report the end of its holds.
                    if isAlive, !hold.holding.isKept { return "the end of \(node) was never told" }
                    continue
                }
                guard hold.endings.count == 1 else { return "the end of \(node) was told \(hold.endings.count) times" }
                // The program ends a mode itself. ``HoldWindows`` checks for conflicting holders before that point.
                if hold.holding.isMode, case .released = end.ending { continue }
                let later = journal.holds[(place + 1)...].first { $0.excludes(hold) }
                if let later, later.moment < end.moment {
                    return "\(later.holding.node) was granted before the end of \(node) was told"
                }
            }
        }
        return nil
    }
}
