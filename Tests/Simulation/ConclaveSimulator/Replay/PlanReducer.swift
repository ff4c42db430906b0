/// Removes faults from a plan for as long as the rest still violates the same invariant.
///
/// It removes halves of the plan first, then smaller parts, and finally single faults. Removing a fault also changes
/// the random numbers that are drawn after it, so the reduction repeats until no further fault can be removed.
///
/// Source: Zeller and Hildebrandt, Simplifying and isolating failure-inducing input (2002), in its simplest form.
package struct PlanReducer {
    /// The maximum number of runs that one reduction may take.
    package let runLimit: Int

    package init(runLimit: Int = 300) { self.runLimit = runLimit }

    /// - Parameter breaks: runs a plan and returns whether it violates the same invariant.
    package func reduce(_ plan: FaultPlan, breaks: (FaultPlan) -> Bool) -> FaultPlan {
        var best = plan
        var runs = 0
        var size = max(1, plan.faults.count / 2)
        while runs < runLimit, !best.faults.isEmpty {
            var start = 0
            var hasShrunk = false
            while start < best.faults.count, runs < runLimit {
                var smaller = best
                smaller.faults.removeSubrange(start..<min(start + size, best.faults.count))
                runs += 1
                if breaks(smaller) {
                    best = smaller
                    hasShrunk = true
                } else {
                    start += size
                }
            }
            if size > 1 {
                size /= 2
            } else if !hasShrunk {
                break
            }
        }
        return best
    }
}
