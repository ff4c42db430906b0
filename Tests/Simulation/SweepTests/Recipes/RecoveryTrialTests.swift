import RecipeSimulation
import TestLanes
import Testing

/// `simulate --recovery` runs the other recipes and disturbances, and the planted bug.
@Suite(.aside) struct RecoveryTrialTests {
    @Test("Calls at a busy lock fail during one long hold, and succeed again soon afterwards")
    func longHold() {
        let trial = RecoveryTrial(ServiceLoad(seed: 16))
        #expect(trial.load.recipe == .lock && trial.load.disturbance == .longHold)
        #expect(trial.hasHurt && trial.failure == nil, "simulate --recovery --replay 16")
    }
}
