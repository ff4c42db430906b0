import ConclaveSimulator

/// A promise of the recipes, judged over a whole run.
protocol RecipeJudge {
    /// The promise in a few words, with its number in the safety statement.
    static var name: String { get }

    /// - Returns: a description of the violation, or `nil` if the promise was kept.
    static func check(_ run: RecipeRun) -> String?
}

extension RecipeClient {
    private static var judges: [any RecipeJudge.Type] {
        [
            LastingState.self, ScopeOutcomes.self, ScopeBeginnings.self, UniqueNumbers.self, LossOnce.self,
            Ownership.self,
            MutualExclusion.self, ArrivalOrder.self, EarlyHandOvers.self, GrowingTokens.self,
            HoldWindows.self, LockDelays.self, Leases.self, GuardedWrites.self, FencedUses.self, LowestNumber.self,
            CountedOnce.self, Followers.self, QueueOnce.self, QueueBounds.self, Gatherings.self, Openings.self,
            NoHerd.self,
            Revisions.self, Versions.self, Caches.self, Commands.self, Registrations.self, Assignments.self,
            DueTimes.self, AllOrNobody.self, QueueRanks.self, Breakages.self, Silences.self, BoardReports.self,
            DoneOnce.self, MirrorCopies.self, OneCandidate.self, NoLitter.self,
        ]
    }

    package static func judge(_ testimony: RunEvidence<RecipeClient>) -> Verdict {
        guard let scenario = testimony.witnesses.first?.journal.scenario else { return Verdict() }
        let run = RecipeRun(testimony, scenario)
        for judge in judges {
            if let detail = judge.check(run) { return Verdict(broken: (judge.name, detail), tallies: run.tallies) }
        }
        return Verdict(tallies: run.tallies)
    }
}
