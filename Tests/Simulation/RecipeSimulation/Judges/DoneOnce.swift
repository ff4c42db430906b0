import ConclaveCore
import Recipes

/// No two bodies run under the same fencing token, and none runs in a turn that began after the work was recorded as
/// done. No caller proceeds before that record exists. The record is written during the turn of a body that has
/// finished. Source: documentation of `Once`.
struct DoneOnce: RecipeJudge {
    static let name = "once: not twice under a fence, and nobody goes on before it is done"

    static func check(_ run: RecipeRun) -> String? {
        let calls = Dictionary(grouping: run.journals.flatMap(\.journal.onceCalls), by: \.path)
        return calls.sorted { $0.key < $1.key }.lazy.compactMap { check($0.value, at: $0.key, run.history) }.first
    }

    private static func check(_ calls: [OnceCall], at path: String, _ history: RecipeHistory) -> String? {
        let tokens = calls.flatMap(\.tokens)
        if Set(tokens).count < tokens.count { return "\(path) was begun twice under one fence" }
        let record = history.lives(of: Once.donePath(path)).first
        if let early = calls.first(where: { $0.hasDone != nil && record?.isThere(at: $0.committed) != true }) {
            return "somebody went on at \(early.committed), before \(path) was done"
        }
        guard let record else { return nil }
        let turn = history.lives(below: Once.runnersPath(path)).first { $0.isThere(at: record.created) }
        guard let turn, turn.owner == record.creator,
            calls.contains(where: { $0.isFinished && $0.tokens == [turn.created] })
        else { return "\(path) was recorded at \(record.created), not under the turn of a body that had finished" }
        if let late = tokens.first(where: { $0 > turn.created }) {
            return "\(path) was begun under \(late), after it was done under \(turn.created)"
        }
        if calls.contains(where: { $0.hasDone == true && $0.tokens != [turn.created] }) {
            return "somebody else than the runner \(turn.created) was told to have done \(path)"
        }
        return nil
    }
}
