import ConclaveCore
import Recipes

/// An addition to a counter takes effect exactly once if it was answered, and at most once if it was not. Its answer
/// reports the values before and after it correctly.
///
/// Each addition has its own amount, drawn from 2⁴⁰ values, so the counter's history shows which additions made up each
/// write. Source: documentation of `SharedCounter`.
struct CountedOnce: RecipeJudge {
    static let name = "counter: an answered addition is made once, any other at most once"

    static func check(_ run: RecipeRun) -> String? {
        for place in run.scenario.places where place.family == .counter {
            var unmade = run.journals.flatMap(\.journal.additions).filter { $0.path == place.path }
            var last: Int64?
            for write in run.history.writes where write.path == place.path {
                guard let after = CounterBlock.decode(write.value) else { return "\(write.zxid) wrote no number" }
                // The counter's node may be created and removed as a container before any addition is acknowledged; see
                // ``LastingState``.
                if let last, run.history.life(of: place.path, created: write.zxid) == nil,
                    !explain(last, after, by: &unmade)
                {
                    return "\(write.zxid) made \(last) to \(after), which nobody has asked for, or not twice"
                }
                last = after
            }
            if let addition = unmade.first(where: { $0.change != nil }), let change = addition.change {
                return "\(addition.amount) was answered with \(change), which no write has done"
            }
        }
        return nil
    }

    /// Removes from `unmade` the additions that lead from `before` to `after`, and returns whether it found them.
    /// Answered additions must fit where their answers say, and unanswered ones fill the gaps.
    private static func explain(_ before: Int64, _ after: Int64, by unmade: inout [RecipeJournal.Addition]) -> Bool {
        var number = before
        repeat {
            if let place = unmade.firstIndex(where: { $0.change?.before == number }) {
                let addition = unmade.remove(at: place)
                number += addition.amount
                guard addition.change?.after == number else { return false }
                continue
            }
            let next = unmade.compactMap(\.change?.before).filter { number < $0 && $0 < after }.min() ?? after
            guard let amounts = unanswered(addingUpTo: next - number, among: unmade) else { return false }
            unmade.removeAll { amounts.contains($0.amount) }
            number = next
        } while number < after
        return number == after
    }

    /// Finds unanswered additions that one client had in flight together, and whose amounts add up to `sum`.
    private static func unanswered(addingUpTo sum: Int64, among unmade: [RecipeJournal.Addition]) -> [Int64]? {
        let unanswered = unmade.filter { $0.change == nil }
        let open = Set(unanswered.map(\.amount))
        if open.contains(sum) { return [sum] }
        for last in unanswered {
            // Use a meet-in-the-middle search over the subsets, because a client has up to twenty tasks.
            let others = last.beside.filter(open.contains)
            let left = subsets(of: others.prefix(others.count / 2))
            let sums = Dictionary(left.map { ($0.reduce(last.amount, +), $0) }) { first, _ in first }
            for right in subsets(of: others.dropFirst(others.count / 2)) {
                if let found = sums[right.reduce(sum, -)] { return found + right + [last.amount] }
            }
        }
        return nil
    }

    private static func subsets(of amounts: ArraySlice<Int64>) -> [[Int64]] {
        amounts.reduce([[]]) { subsets, amount in subsets + subsets.map { $0 + [amount] } }
    }
}
