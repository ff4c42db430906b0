import ConclaveCore

/// One step of a run's plan. Its moments are counted in pause points, so they fall where the service is working.
struct PlannedFault: Equatable, Sendable {
    let kind: TestEnsemble.ReplicaFault.Kind
    /// The fault strikes the replica that reaches this many pause points from now.
    let strikesAt: Int
    /// During a freeze, each task of the other replicas waits at its own pause point with this number, until the frozen
    /// replica has had its turn. A late write then lands in the middle of its successor's work. With `nil` it lands
    /// after that work, which other bugs need.
    let othersStopAt: Int?

    /// Draws a plan in which the kinds have the same proportions as in `kinds`, which must not be empty.
    static func plan(_ count: Int, of kinds: [TestEnsemble.ReplicaFault.Kind], seed: Int) -> [PlannedFault] {
        var random = SeededRandom(seed: UInt64(truncatingIfNeeded: seed))
        // A short plan takes only the first kinds, which should differ between seeds.
        let kinds = kinds.shuffled(using: &random)
        // Steps are drawn without replacement, so that a few freezes cover as many as possible.
        var steps: [Int?] = []
        return (0..<count).map { kinds[$0 % kinds.count] }.shuffled(using: &random).map { kind in
            if steps.isEmpty { steps = [3, 4, 5, 6, 7, 8, nil].shuffled(using: &random) }
            return PlannedFault(
                kind: kind, strikesAt: .random(in: 1...12, using: &random),
                othersStopAt: kind == .freeze ? steps.removeLast() : nil)
        }
    }
}
