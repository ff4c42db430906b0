import ClusterSimulation
import TestLanes
import Testing

/// A few seeds; `simulate --operator` runs as many as one likes.
@Suite(.aside) struct OperatorTests {
    @Test("A simulated ensemble violates no guarantee under random operator actions")
    func promises() {
        let runs = (1...4).map { OperatorRun(seed: $0) }
        for run in runs { #expect(run.failure == nil, "simulate --operator --replay \(run.seed)") }
        #expect(runs.contains { $0.acknowledged > 0 })
    }
}
