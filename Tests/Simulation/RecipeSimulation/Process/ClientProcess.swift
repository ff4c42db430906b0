import ConclaveCore
import ConclaveSimulator
import ConclaveSystem

/// Stands in for the threads of one simulated process. The simulator runs the tasks of the client's program and the
/// work of the client's event loop one job at a time.
///
/// The seed chooses the order of the jobs, and nothing runs between two events, so equal seeds give equal runs.
///
/// This class is safe without locks, because only the thread that runs the simulation uses it.
final class ClientProcess: TaskExecutor, @unchecked Sendable {
    private struct Sleeper {
        let until: Instant
        let bell: OneShot<Void>
    }

    /// The simulation's world while the process handles an event, and a muted world at other times.
    private(set) var world = World.nowhere()
    /// Whether the process was killed or the run is over. Its remaining tasks then only wind down.
    private(set) var isDead = false
    private var isRunning = false
    private var lastMoment = Instant.start
    private var lastWallTime = WallTime(milliseconds: 0)
    private var ready = RunQueue<UnownedJob>()
    private var sleepers: [Sleeper] = []

    /// A program that runs this many jobs for one event is assumed never to become idle.
    private static let limit = 100_000

    // MARK: From the simulation

    /// Delivers an event, and runs the process until all of its tasks are waiting.
    ///
    /// - Parameter afterwards: inspects the result, while the world is still available.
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

    /// Lets the remaining tasks run to their end without a world. Every sleep returns at once.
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
        while !ready.isEmpty {
            count += 1
            guard count < Self.limit else { return world.fail("a client comes to rest", "more than \(count) steps") }
            switch ready.next(using: &world.random) {
            case .job(let job): job.runSynchronously(on: asUnownedTaskExecutor())
            case .work(let work): work()
            case nil: break
            }
        }
    }

    func tick() {
        let now = self.now
        let due = sleepers.filter { $0.until <= now }
        sleepers.removeAll { $0.until <= now }
        for sleeper in due { sleeper.bell.fire(()) }
    }

    /// The earliest time at which a sleeping task must be woken.
    var nextDeadline: Instant { sleepers.lazy.map(\.until).min() ?? .distantFuture }

    /// Whether no task is sleeping.
    var isIdle: Bool { sleepers.isEmpty }

    // MARK: From the program

    func enqueue(_ job: consuming ExecutorJob) { ready.enqueue(UnownedJob(job)) }

    var now: Instant { isDead ? lastMoment : world.now }
    var wallTime: WallTime { isDead ? lastWallTime : world.wall }

    func submit(_ piece: @escaping @Sendable () -> Void) {
        if isRunning { ready.submit(piece) } else { piece() }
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

    /// Gives the program access to the simulation's world.
    func tell(_ words: (inout World) -> Void) { words(&world) }
}
