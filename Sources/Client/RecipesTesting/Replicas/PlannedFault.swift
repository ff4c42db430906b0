import ConclaveCore

/// One step of a run's plan. Its moments are counted in pause points, so they fall where the service is working.
struct PlannedFault: Equatable, Sendable {
    let kind: TestEnsemble.ReplicaFault.Kind
    /// The fault strikes the replica that reaches this many pause points from now.
    let strikesAt: Int
    /// A frozen replica goes on when the other replicas have reached this many pause points.
    let thawsAt: Int

    /// Draws a plan in which the kinds have the same proportions as in `kinds`, which must not be empty.
    static func plan(_ count: Int, of kinds: [TestEnsemble.ReplicaFault.Kind], seed: Int) -> [PlannedFault] {
        var random = SeededRandom(seed: UInt64(truncatingIfNeeded: seed))
        return (0..<count).map { kinds[$0 % kinds.count] }.shuffled(using: &random).map { kind in
            // Some bugs need a late write in the middle of the successor's first job, and others need one after several
            // jobs. Each of the ranges 2–3, 4–7, 8–15 and 16–31 is therefore equally likely.
            let least = 2 << Int.random(in: 0..<4, using: &random)
            return PlannedFault(
                kind: kind, strikesAt: .random(in: 1...12, using: &random),
                thawsAt: .random(in: least..<2 * least, using: &random))
        }
    }
}
