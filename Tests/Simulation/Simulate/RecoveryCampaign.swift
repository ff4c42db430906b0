import RecipeSimulation

/// `simulate --recovery`: a ``RecoveryTrial`` for each seed, or one seed with its timelines.
struct RecoveryCampaign {
    static let plantedBug = "sustainsOverload"

    let arguments: SimulateArguments

    /// - Returns: whether every load has recovered. With `--planted` alone, whether the bug was found.
    func run() async -> Bool {
        let isPlanted = arguments.wantsTable || arguments.planted != nil
        let trial = { @Sendable (seed: UInt64) in
            var load = ServiceLoad(seed: seed)
            load.hasPlantedThrottle = isPlanted
            return (seed, RecoveryTrial(load))
        }
        if let seed = arguments.replay, case let (_, result) = trial(seed) {
            for line in ["\(result.load)"] + result.timelines + [result.failure ?? "the load recovered"] { print(line) }
            return result.failure == nil
        }
        var (progress, done, hurt, failed) = (Progress(), 0, 0, 0)
        var seeds = (arguments.first..<arguments.first + arguments.seeds).makeIterator()
        await withTaskGroup(of: (UInt64, RecoveryTrial).self) { group in
            for _ in 0..<arguments.jobs { if let seed = seeds.next() { group.addTask { trial(seed) } } }
            while let (seed, result) = await group.next() {
                (done, hurt) = (done + 1, hurt + (result.hasHurt ? 1 : 0))
                if let failure = result.failure {
                    failed += 1
                    progress.print("\(result.load): \(failure)")
                    let bug = isPlanted ? " --planted \(Self.plantedBug)" : ""
                    progress.print("  again: swift run -c release simulate --recovery --replay \(seed)\(bug)")
                }
                if progress.isDue { progress.show("\(done) of \(arguments.seeds) pairs of runs, \(failed) failures") }
                if !arguments.wantsTable || failed == 0, let seed = seeds.next() { group.addTask { trial(seed) } }
            }
        }
        progress.print(
            "total: \(done) pairs of runs, \(hurt) disturbances that made calls fail, \(failed) failures, "
                + progress.elapsed.inSeconds)
        guard arguments.wantsTable else { return failed == 0 }
        progress.print("the planted bug \(Self.plantedBug) was \(failed > 0 ? "found" : "not found")")
        return failed > 0
    }
}
