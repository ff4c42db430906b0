import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import ConclaveSystem
import Foundation
import TestLanes

/// One run of one test on virtual time. Clients that connect within the run use its scheduler and its network.
// Safe to share: only the scheduler's thread uses the world.
package final class VirtualWorld: @unchecked Sendable {
    package struct Outcome: Sendable {
        /// The error that the body threw.
        package let error: (any Error)?
        /// Summarises the run. Two runs have the same trace only if they sent the same bytes at the same times.
        package let trace: String
    }

    /// A test that exceeds either limit is stuck. Sessions ping for ever, so a stuck test never becomes idle.
    package struct Limits: Sendable {
        let time: Duration
        let steps: Int

        package init(time: Duration = .seconds(300), steps: Int = 500_000) { (self.time, self.steps) = (time, steps) }
    }

    @TaskLocal static var current: VirtualWorld?

    let scheduler: Scheduler
    let network: VirtualNetwork
    var servers: [VirtualServer] = []
    /// Where the clients without instruments print.
    private(set) var warningLog: WarningLog?
    private var sessions: [VirtualRuntime] = []
    private let limits: Limits
    private let stuck = OneShot<Void>()
    private var isOver = false

    private init(seed: UInt64, limits: Limits) {
        self.limits = limits
        scheduler = Scheduler(seed: seed)
        network = VirtualNetwork(on: scheduler)
    }

    /// Runs `body` in a new world.
    ///
    /// - Parameter fail: is called with an explanation if the body is stuck, or if it has used another thread. A stuck
    ///   body is then cancelled, and its tasks and sessions are ended.
    package static func run(
        seed: UInt64, limits: Limits = Limits(), fail: @escaping @Sendable (String) -> Void,
        _ body: @concurrent @Sendable () async throws -> Void
    ) async -> Outcome {
        let world = VirtualWorld(seed: seed, limits: limits)
        let (outcome, stopped) = (OneShot<Outcome>(), OneShot<Void>())
        await withoutActuallyEscaping(body) { body in
            $current.withValue(world) {
                AmbientRuntime.$replacement.withValue(AmbientRuntime { world.makeRuntime() }) {
                    _ = Task(executorPreference: world.scheduler) {
                        outcome.fire(await world.supervise(body, fail))
                        world.isOver = true
                    }
                }
            }
            TimelineThread.start(for: world.scheduler) {
                world.runToEnd()
                stopped.fire(())
            }
            await stopped.outcome()
        }
        return await outcome.outcome()
    }

    /// Makes the clients that the running test opens from now on print their warnings to `log`.
    package static func printWarnings(to log: WarningLog) { current?.warningLog = log }

    func makeRuntime() -> VirtualRuntime {
        let runtime = VirtualRuntime(in: self)
        sessions.append(runtime)
        scheduler.atEnd { runtime.abandon() }
        return runtime
    }

    private func runToEnd() {
        while !isOver {
            scheduler.step()
            if scheduler.steps == limits.steps { stuck.fire(()) }
        }
        scheduler.clear()
        (servers, sessions) = ([], [])
    }

    private func supervise(
        _ body: @escaping @concurrent @Sendable () async throws -> Void, _ fail: @escaping @Sendable (String) -> Void
    ) async -> Outcome {
        scheduler.at(Scheduler.start.advanced(by: limits.time)) { self.stuck.fire(()) }
        let test = Task(executorPreference: scheduler) { try await body() }
        let guardian = Task(executorPreference: scheduler) { [self] in
            try await stuck.wait()
            fail(stuckReport)
            test.cancel()
            scheduler.endAll()
        }
        var error: (any Error)?
        if case .failure(let thrown) = await test.result { error = thrown }
        guardian.cancel()
        let trace =
            "steps=\(scheduler.steps) ms=\(scheduler.now.milliseconds(since: Scheduler.start)) \(network.digest)"
        scheduler.endAll()
        // The ended tasks need some time to release their memory. Nothing cancels this sleep.
        try? await scheduler.sleep(for: .seconds(1))
        if scheduler.hasEscaped {
            fail("the test has left its virtual thread; start tasks with startTask, or give the test the trait .live")
        }
        return Outcome(error: error, trace: trace)
    }

    private var stuckReport: String {
        let waits = scheduler.unfinished + sessions.compactMap(\.unfinished) + servers.flatMap(\.watches)
        let heading =
            "the test is stuck after \(scheduler.elapsed.components.seconds) s of virtual time and \(scheduler.steps) steps"
        guard !waits.isEmpty else {
            return heading + "; no request, watch or helper is pending, so it may wait for another thread"
        }
        var seen: Set<String> = []
        let distinct = waits.filter { seen.insert($0).inserted }
        return ([heading + ", and these are unfinished:"] + distinct.prefix(40)).joined(separator: "\n  ")
    }
}
