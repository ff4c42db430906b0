import ConclaveSimulator

/// A breadth-first search of every state that a small ensemble of real servers can reach within given bounds.
///
/// The model of ZAB checks every step. README.md in this folder says what is left out.
package struct Exploration: Sendable {
    /// The number of distinct states of the ensemble, and of single servers.
    package private(set) var states = 1
    package private(set) var serverStates = 0
    package private(set) var moves = 0
    /// Every state that is reachable in this many moves has been visited.
    package private(set) var depth = 0
    /// Whether every state within the bounds has been visited.
    package private(set) var isComplete = false
    /// The highest epoch that a server entered, and the most transactions that were delivered, in any state.
    package private(set) var epochs: Int64 = 0
    package private(set) var delivered = 0
    /// The first rejected step, with a shortest sequence of moves that leads to it.
    package private(set) var failure: (rejection: Rejection, trace: [String])?

    /// How a state was first reached: its parent state, and the index of the move.
    private typealias Origin = (parent: Int32, move: Int32)

    /// - Parameter goesOn: called before each state is expanded. The search stops if it returns `false`.
    package init(_ bounds: ExplorationBounds, planted: PlantedBug? = nil, while goesOn: (Exploration) -> Bool) {
        let first = EnsembleState(bounds, planted: planted)
        var seen: Set = [first.fingerprint]
        var origins: [Origin] = [(0, 0)]
        var level = [(number: Int32(0), state: first)]
        while true {
            var next: [(number: Int32, state: EnsembleState)] = []
            while let (number, state) = level.popLast() {
                guard goesOn(self) else { return }
                for (index, move) in state.moves.enumerated() {
                    let origin = (number, Int32(index))
                    var successor = state
                    moves += 1
                    do { try successor.make(move) } catch {
                        failure = (error, Self.trace(to: origin, origins, from: first))
                        return
                    }
                    guard seen.insert(successor.fingerprint).inserted else { continue }
                    next.append((Int32(origins.count), successor))
                    origins.append(origin)
                    count(successor)
                }
            }
            if next.isEmpty { break }
            (level, depth) = (next, depth + 1)
        }
        isComplete = true
    }

    private mutating func count(_ state: EnsembleState) {
        states += 1
        serverStates = state.states.all.count
        for server in state.servers.indices { epochs = max(epochs, state.model.servers[server].disk.currentEpoch) }
        delivered = max(delivered, state.model.chronicle.delivered.count)
    }

    private static func trace(to last: Origin, _ origins: [Origin], from first: EnsembleState) -> [String] {
        let path = sequence(first: last) { $0.parent == 0 ? nil : origins[Int($0.parent)] }
        var state = first
        return path.reversed().map { origin in
            let move = state.moves[Int(origin.move)]
            // Only the last move fails, and the caller knows why.
            defer { try? state.make(move) }
            return state.describe(move)
        }
    }
}
