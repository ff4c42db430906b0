import RecipesTesting

/// The types, and what they conform to.
@available(*, deprecated)
func nameAddedTesting() {
    let _: [any Clock.Type] = [EnsembleClock.self]
    let _: [any Comparable.Type] = [EnsembleClock.Instant.self]
    let _: [any Hashable.Type] = [EnsembleClock.Instant.self]
    let _: [any InstantProtocol.Type] = [EnsembleClock.Instant.self]
    let _: [any Sendable.Type] = [EnsembleClock.self, EnsembleClock.Instant.self]
}

@available(*, deprecated)
func useEnsembleClock() async {
    let it: EnsembleClock = value()
    let _: EnsembleClock.Instant = it.now
    let _: Duration = it.minimumResolution
    let _: Int64 = it.timeOfDayMilliseconds
    it.setTimeOfDay(milliseconds: value() as Int64)
    it.setTimeOfDay(milliseconds: 1)
    do throws(CancellationError) {
        try await it.sleep(until: value() as EnsembleClock.Instant, tolerance: value() as Duration?)
        try await it.sleep(until: value() as EnsembleClock.Instant, tolerance: .seconds(1))
        try await it.sleep(until: value() as EnsembleClock.Instant)
        try await it.untilWaiting(longerThan: value() as Duration, tasks: value() as Int)
        try await it.untilWaiting(longerThan: .seconds(1), tasks: 1)
        try await it.untilWaiting()
    } catch { let _: CancellationError = error }
}

@available(*, deprecated)
func useEnsembleClockInstant() {
    let it: EnsembleClock.Instant = value()
    let _: EnsembleClock.Instant = it.advanced(by: value() as Duration)
    let _: EnsembleClock.Instant = it.advanced(by: .seconds(1))
    let _: Duration = it.duration(to: value() as EnsembleClock.Instant)
    let _: Bool = it < it
}

@available(*, deprecated)
func useEnsembleFaultAdditions() {
    let _: [EnsembleFault] = [.leaderDiskStopped]
}

@available(*, deprecated)
func useTestEnsembleAdditions() async {
    let it: TestEnsemble = value()
    let _: EnsembleClock = it.clock
    do throws(ZooKeeperError) {
        let _: EnsembleClient = try it.ensembleClient(options: value() as ZooKeeperClient.Options)
        let _: EnsembleClient = try it.ensembleClient(options: .init())
        let _: EnsembleClient = try it.ensembleClient()
        try await it.advance(by: value() as Duration)
        try await it.advance(by: .seconds(1))
        try await it.cutOff(value() as ZooKeeperClient)
    } catch { let _: ZooKeeperError = error }
}
