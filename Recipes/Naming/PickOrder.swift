import ConclaveCore

/// The load-balancing state of a ``ServicePicker``. It chooses among instance ids and performs no I/O.
package struct PickOrder: Sendable {
    package private(set) var uses: [NodeName: Int] = [:]
    private var avoided: [NodeName: ContinuousClock.Instant] = [:]
    private var last: NodeName?
    private let strategy: PickStrategy

    package init(_ strategy: PickStrategy) { self.strategy = strategy }

    /// Picks the next instance.
    ///
    /// - Parameter ids: the instance ids, sorted. An avoided instance is picked only if all instances are avoided.
    /// - Returns: the index of the pick in `ids`; `nil` if `ids` is empty.
    package mutating func pick(
        from ids: [NodeName], now: ContinuousClock.Instant, using random: inout some RandomNumberGenerator
    ) -> Int? {
        if !avoided.isEmpty { avoided = avoided.filter { $0.value > now } }
        let preferred = ids.indices.filter { avoided[ids[$0]] == nil }
        let candidates = preferred.isEmpty ? Array(ids.indices) : preferred
        guard !candidates.isEmpty else { return nil }
        let pick: Int
        switch strategy {
        case .roundRobin:
            pick = following(candidates, ids)
        case .random:
            pick = candidates[Int.random(in: candidates.indices, using: &random)]
        case .sticky:
            let same = candidates.first { ids[$0] == last }
            pick = same ?? candidates[Int.random(in: candidates.indices, using: &random)]
        case .leastUsed:
            let fewest = candidates.map { uses[ids[$0], default: 0] }.min()
            pick = following(candidates.filter { uses[ids[$0], default: 0] == fewest }, ids)
        }
        last = ids[pick]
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

    /// Returns the first candidate whose id follows the last pick. Rotating by id, not by index, skips or repeats no
    /// instance when others come and go.
    private func following(_ candidates: [Int], _ ids: [NodeName]) -> Int {
        guard let last else { return candidates[0] }
        return candidates.first { last < ids[$0] } ?? candidates[0]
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
