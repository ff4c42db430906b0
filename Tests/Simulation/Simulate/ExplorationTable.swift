import ClusterSimulation
import ConclaveSimulator

/// Explores one set of bounds after another, until the time is up or a step is rejected.
struct ExplorationTable {
    /// A state of a server takes about 40 KB.
    private static let serverStateLimit = 150_000

    let arguments: SimulateArguments

    /// - Returns: whether every step was accepted.
    func run() -> Bool {
        var progress = Progress()
        let (planted, limit) = (arguments.planted.flatMap(PlantedBug.init), Duration.seconds(arguments.seconds))
        var (states, completed) = (0, 0)
        progress.print("| Bounds | States | Of single servers | Moves | Depth | Epochs | Complete | Time |")
        progress.print("|---|---|---|---|---|---|---|---|")
        for bounds in arguments.explored where progress.elapsed < limit {
            let start = progress.elapsed
            let found = Exploration(bounds, planted: planted) { soFar in
                if progress.isDue { progress.show("\(bounds): \(soFar.states) states, depth \(soFar.depth)") }
                return progress.elapsed < limit && soFar.serverStates < Self.serverStateLimit
            }
            progress.print(
                """
                | `\(bounds)` | \(found.states) | \(found.serverStates) | \(found.moves) | \(found.depth) | \
                \(found.epochs) | \(found.isComplete ? "yes" : "no") | \((progress.elapsed - start).inSeconds) |
                """)
            if let (rejection, trace) = found.failure {
                for (index, line) in trace.enumerated() { progress.print("\(index + 1). \(line)") }
                progress.print("\(rejection.rule): \(rejection.detail)")
                return false
            }
            states += found.states
            if found.isComplete { completed += 1 }
        }
        let time = progress.elapsed.inSeconds
        progress.print("total: \(states) states, \(completed) of \(arguments.explored.count) bounds complete, \(time)")
        return true
    }
}
