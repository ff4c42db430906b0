import ConclaveCore
import ConclaveSimulator
import ConclaveSystem

/// The threads of one simulated process: the tasks of a client's program and the client's loop, run piece by piece by whoever
/// simulates.
///
/// Pieces that are ready at the same time run in an order drawn from the seed, as threads might run them. Between two events
/// everything stands still, so that equal seeds give equal runs.
///
/// Safe without locks: a process is only told something by the one thread that runs its simulation.
final class ClientProcess: TaskExecutor, @unchecked Sendable {
    private struct Sleeper {
        let until: Instant
        let bell: OneShot<Void>
    }

    /// The world while the process is told something; else a place where nobody hears it.
    private(set) var world = World.nowhere()
    /// It was killed, or the run is over: what is left is only to come to an end.
    private(set) var isDead = false
    private var isRunning = false
    private var lastMoment = Instant.start
    private var lastWallTime = WallTime(milliseconds: 0)
    private var jobs: [UnownedJob] = []
    private var work = RingBuffer<@Sendable () -> Void>()
    private var sleepers: [Sleeper] = []

    /// More pieces for one event are a program that never rests.
    private static let limit = 100_000

    // MARK: From the simulation

    /// Tells the process something and lets it run until all of it waits.
    ///
    /// - Parameter afterwards: looks at what has come of it.
    func enter(_ world: inout World, _ event: () -> Void, afterwards: () -> Void) {
        swap(&world, &self.world)
        isRunning = true
        event()
        run()
        afterwards()
        isRunning = false
        (lastMoment, lastWallTime) = (self.world.now, self.world.wall)
        swap(&world, &self.world)
    }

    /// Lets what is left come to an end without a world: every wait is over.
    func die(_ farewell: () -> Void) {
        isDead = true
        isRunning = true
        farewell()
        repeat {
            let bells = sleepers.map(\.bell)
            sleepers = []
            for bell in bells { bell.fire(()) }
            run()
        } while !sleepers.isEmpty
        isRunning = false
    }

    private func run() {
        var count = 0
        while !jobs.isEmpty || !work.isEmpty {
            count += 1
            guard count < Self.limit else { return world.fail("a client comes to rest", "more than \(count) steps") }
            if jobs.isEmpty || !work.isEmpty && world.random.chance(perMille: 500) {
                work.popFirst()?()
            } else {
                let next = jobs.count == 1 ? 0 : world.random.index(below: min(jobs.count, 4))
                jobs.remove(at: next).runSynchronously(on: asUnownedTaskExecutor())
            }
        }
    }

    func tick() {
        let now = self.now
        let due = sleepers.filter { $0.until <= now }
        sleepers.removeAll { $0.until <= now }
        for sleeper in due { sleeper.bell.fire(()) }
    }

    /// When the first who sleeps is to be woken.
    var nextDeadline: Instant { sleepers.lazy.map(\.until).min() ?? .distantFuture }

    /// Nobody sleeps.
    var isIdle: Bool { sleepers.isEmpty }

    // MARK: From the program

    func enqueue(_ job: consuming ExecutorJob) { jobs.append(UnownedJob(job)) }

    var now: Instant { isDead ? lastMoment : world.now }
    var wallTime: WallTime { isDead ? lastWallTime : world.wall }

    func submit(_ piece: @escaping @Sendable () -> Void) {
        if isRunning { work.append(piece) } else { piece() }
    }

    func sleep(until moment: Instant) async throws(CancellationError) {
        guard moment > now, !isDead else { return }
        let bell = OneShot<Void>()
        sleepers.append(Sleeper(until: moment, bell: bell))
        do {
            try await bell.wait()
        } catch {
            sleepers.removeAll { $0.bell === bell }
            throw error
        }
    }

    /// What the program has to say to the simulation.
    func tell(_ words: (inout World) -> Void) { words(&world) }
}
