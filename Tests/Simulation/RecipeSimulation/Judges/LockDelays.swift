import ConclaveCore
import ConclaveSimulator
import Recipes

/// After a hold has ended without a release, the lock is not granted again until the lock delay has passed.
///
/// The delay is measured in true time, from the last moment at which the lost holder could act until the next grant. A
/// forward jump of a leader's wall clock may cut a delay short, so runs with such jumps are not checked. Source:
/// documentation of `DistributedLock`.
struct LockDelays: RecipeJudge {
    static let name = "lock-delay: after a loss nobody holds too early"

    /// The percentage of the delay that must pass. It is below 100 because clocks drift by up to 2 percent.
    private static let tolerance = 95

    static func check(_ run: RecipeRun) -> String? {
        guard run.faults[.wallForward] == 0 else { return nil }
        for place in run.scenario.places {
            guard let delay = place.delay else { continue }
            let holds = run.holds(at: place)
            for (earlier, later) in zip(holds, holds.dropFirst()) where earlier.isLost {
                guard let end = earlier.validIntervals.last?.until else { continue }
                let passed = (later.grantedAt - end) / 1_000_000
                if passed < delay.wholeMilliseconds * Int64(tolerance) / 100 {
                    return "\(later.holding.node) was granted \(passed) ms after the loss of \(earlier.holding.node), "
                        + "instead of \(delay)"
                }
            }
        }
        return nil
    }
}

extension RecipeJournal.Hold {
    /// Whether the hold ended without a release, or its client died while it held.
    var isLost: Bool { if case .released? = endings.first?.ending { false } else { true } }
}
