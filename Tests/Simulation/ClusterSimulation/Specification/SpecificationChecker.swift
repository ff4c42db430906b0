import ConclaveSimulator

/// Checks a run against the model of ZAB, and against two rules that the model lacks: `FreshSync` and `Progress`.
package struct SpecificationChecker: StepChecker {
    /// What a run's report counts.
    package enum Tally: String, CaseIterable {
        case accepted = "traces accepted"
        case leftOut = "traces left out"
        case steps = "steps checked"
    }

    private var model: ZabModel
    private var syncs = SyncRule()
    private var isLeftOut = false
    private var steps = 0

    init(_ model: ZabModel) { self.model = model }

    package mutating func take(_ step: ServerStep, of server: Int) throws(Rejection) {
        guard !isLeftOut else { return }
        switch step {
        case .leftModel: isLeftOut = true
        case .asked(let bytes, let connection):
            syncs.asked(bytes, on: connection, delivered: model.chronicle.delivered.count)
        case .answered(let bytes, let connection):
            try syncs.answered(bytes, on: connection, delivered: model.servers[server].lastCommitted)
        default:
            steps += 1
            try model.take(step, of: server)
        }
    }

    package func conclude() throws(Rejection) -> [String: Int] {
        if isLeftOut { return [Tally.leftOut.rawValue: 1] }
        for (index, server) in model.servers.enumerated() {
            try require(server.zabState == .broadcast, "Progress", "server \(index + 1) ends in \(server.zabState)")
        }
        return [Tally.accepted.rawValue: 1, Tally.steps.rawValue: steps]
    }
}

extension PlantedBug {
    /// The consensus bugs, which the checker must find without the help of the simulator's judges.
    package static let consensus: [PlantedBug] = [
        .countsItselfAsQuorum, .letsObserversVote, .givesUpDialling, .commitsAtOnce, .electsTheStale, .changesProposals,
        .losesSnapshotSlice, .handsOnGaps, .streamsWithoutSessions, .overstaysLease,
    ]
}
