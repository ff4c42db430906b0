import ConclaveCore

/// The load-balancing state of a ``ServicePicker``. It chooses among instance ids and performs no I/O.
package struct PickOrder: Sendable {
    package private(set) var uses: [NodeName: Int] = [:]
    private var avoided: [NodeName: ContinuousClock.Instant] = [:]
    /// The size beyond which the expired entries are removed from `avoided`.
    private var pruningCount = 0
    /// The last pick, and where it was then.
    private var last: (id: NodeName, place: Int)?
    private let strategy: PickStrategy

    /// How many random instances are tried before the eligible ones are searched for.
    private static let draws = 16

    package init(_ strategy: PickStrategy) { self.strategy = strategy }

    /// Picks the next instance.
    ///
    /// - Parameter ids: the instance ids, sorted. An avoided instance is picked only if all instances are avoided.
    /// - Returns: the index of the pick in `ids`; `nil` if `ids` is empty.
    /// - Cost: constant while the ids stay the same, plus a step for each instance that is avoided or in use.
    package mutating func pick<IDs: RandomAccessCollection<NodeName>>(
        from ids: IDs, now: ContinuousClock.Instant, using random: inout some RandomNumberGenerator
    ) -> Int? where IDs.Index == Int {
        if avoided.count > pruningCount {
            avoided = avoided.filter { $0.value > now }
            pruningCount = 2 * avoided.count
        }
        let pick =
            choose(from: ids, using: &random) { id in avoided[id].map { $0 <= now } ?? true }
            ?? choose(from: ids, using: &random) { _ in true }
        if let pick { last = (ids[pick], pick) }
        return pick
    }

    /// Records that a use of an instance has begun.
    package mutating func begin(_ id: NodeName) { uses[id, default: 0] += 1 }

    /// Records that a use of an instance has ended.
    package mutating func end(_ id: NodeName) {
        guard let count = uses[id] else { return }
        uses[id] = count > 1 ? count - 1 : nil
    }

    /// Avoids an instance until the given time.
    package mutating func avoid(_ id: NodeName, until end: ContinuousClock.Instant) { avoided[id] = end }

    /// Applies the strategy to the eligible instances; returns `nil` if there are none.
    private func choose<IDs: RandomAccessCollection<NodeName>>(
        from ids: IDs, using random: inout some RandomNumberGenerator, isEligible: (NodeName) -> Bool
    ) -> Int? where IDs.Index == Int {
        let all = ids.startIndex..<ids.endIndex
        // Rotating by id, not by index, skips or repeats no instance when others come and go.
        let next =
            last.map { id, place in all.contains(place) && ids[place] == id ? place + 1 : ids.bisect { id < $0 } }
            ?? all.lowerBound
        switch strategy {
        case .roundRobin, .leastUsed:
            var best: (place: Int, uses: Int)?
            for step in 0..<all.count {
                let place = next + step < all.upperBound ? next + step : next + step - all.count
                guard isEligible(ids[place]) else { continue }
                let count = strategy == .leastUsed ? uses[ids[place], default: 0] : 0
                if count == 0 { return place }
                if count < best?.uses ?? .max { best = (place, count) }
            }
            return best?.place
        case .sticky where next > all.lowerBound && ids[next - 1] == last?.id && isEligible(ids[next - 1]):
            return next - 1
        case .random, .sticky:
            for _ in 0..<Self.draws {
                if let place = all.randomElement(using: &random), isEligible(ids[place]) { return place }
            }
            return all.filter { isEligible(ids[$0]) }.randomElement(using: &random)
        }
    }
}

/// How a ``ServicePicker`` chooses.
public enum PickStrategy: String, Hashable, Sendable, CaseIterable {
    /// Picks the instances in turn, in the order of their ids.
    case roundRobin
    /// Picks an instance at random.
    case random
    /// Picks the same instance for as long as it is available.
    case sticky
    /// Picks the instance with the fewest uses in progress through this picker, and breaks ties by round robin.
    case leastUsed
}
