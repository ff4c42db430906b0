import ConclaveCore
import ConclaveSimulator
import ConclaveSystem
import Foundation
import TestLanes
internal import Testing

/// Runs all tasks and timers of one test on one thread, in an order that a seed chooses. The clock jumps to the next
/// timer whenever nothing is ready.
// Safe to share: other threads touch only `arrivals`, and only while `door` is locked.
final class Scheduler: VirtualTimeline, @unchecked Sendable {
    private typealias Step = RunQueue<UnownedJob>.Next

    static let start = Instant(milliseconds: 1_000_000)
    /// Each step takes some time, so that timers also fire while a task spins.
    private static let stepNanoseconds: Int64 = 1_000
    /// The longest time for which a job is held back, as if the system had preempted its thread.
    private static let longestStallNanoseconds: Int64 = 10_000_000

    private(set) var now = start
    private(set) var steps = 0
    /// Whether another thread has handed in work since the first job. The seed does not determine such a run.
    private(set) var hasEscaped = false
    var random: SeededRandom

    private let stallsJobs: Bool
    private let origin = ContinuousClock.now
    private var ready = RunQueue<UnownedJob>()
    private var events = EventQueue()
    private var timers: [Int: () -> Void] = [:]
    private var activities: [Int: String] = [:]
    private var endings: [() -> Void] = []
    private var lastID = 0
    private let door = NSCondition()
    private var arrivals: [Step] = []

    /// - Parameter seed: an odd seed also holds back about one job in thirty.
    init(seed: UInt64) { (random, stallsJobs) = (SeededRandom(seed: seed), !seed.isMultiple(of: 2)) }

    // MARK: Running

    /// Runs one timer, job or piece of work. If there is none, this blocks until another thread hands one in.
    func step() {
        admitArrivals()
        steps += 1
        now.nanoseconds += Self.stepNanoseconds
        if let due = events.nextTime, due <= now.nanoseconds || ready.isEmpty, let planned = events.next() {
            guard let action = timers.removeValue(forKey: Int(planned.event.index)) else { return }
            now.nanoseconds = max(now.nanoseconds, due)
            return action()
        }
        switch ready.next(using: &random) {
        case .job(let job) where stallsJobs && random.chance(perMille: 33):
            after(0...Self.longestStallNanoseconds) { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
        case .job(let job): job.runSynchronously(on: asUnownedTaskExecutor())
        case .work(let work): work()
        case nil: break
        }
    }

    private func admitArrivals() {
        door.lock()
        defer { door.unlock() }
        while arrivals.isEmpty, ready.isEmpty, events.count == 0 { door.wait() }
        guard !arrivals.isEmpty else { return }
        hasEscaped = steps > 0
        for step in exchange(&arrivals, with: []) { add(step) }
    }

    func enqueue(_ job: consuming ExecutorJob) { handIn(.job(UnownedJob(job))) }

    func submit(_ work: @escaping @Sendable () -> Void) { handIn(.work(work)) }

    var isOnItsThread: Bool { TimelineThread.timeline === self }

    private func handIn(_ step: Step) {
        guard !isOnItsThread else { return add(step) }
        door.withLock {
            arrivals.append(step)
            door.signal()
        }
    }

    private func add(_ step: Step) {
        switch step {
        case .job(let job): ready.enqueue(job)
        case .work(let work): ready.submit(work)
        }
    }

    // MARK: Time

    var elapsed: Duration { now.duration(since: Self.start) }
    var continuousNow: ContinuousClock.Instant { origin + elapsed }
    /// Every test starts on the same day in December 2026.
    var moment: Moment { Moment(now, WallTime(milliseconds: 1_798_000_000_000 + now.milliseconds)) }

    /// Sets a timer, and returns the id with which it can be cancelled.
    @discardableResult
    func at(_ time: Instant, _ action: @escaping () -> Void) -> Int {
        lastID += 1
        guard time < .distantFuture else { return lastID }
        timers[lastID] = action
        events.plan(.timer, lastID, stamp: 0, at: time.nanoseconds)
        return lastID
    }

    /// Sets a timer whose delay the seed chooses.
    func after(_ nanoseconds: ClosedRange<Int64>, _ action: @escaping () -> Void) {
        var time = now
        time.nanoseconds += random.between(nanoseconds)
        at(time, action)
    }

    func cancel(_ timer: Int) {
        // Releasing the action can run a deinitialiser that cancels other timers, so the removal must be over by then.
        withExtendedLifetime(timers.removeValue(forKey: timer)) {}
    }

    func sleep(for duration: Duration) async throws(CancellationError) {
        try await sleep(until: now.advanced(by: duration))
    }

    func sleep(until time: Instant) async throws(CancellationError) {
        let bell = OneShot<Void>()
        let timer = at(time) { bell.fire(()) }
        defer { cancel(timer) }
        try await bell.wait()
    }

    // MARK: What is unfinished

    /// The waits and tasks of the test that have not ended, oldest first.
    var unfinished: [String] { activities.sorted { $0.key < $1.key }.map(\.value) }

    func begin(_ activity: String, at place: SourceLocation) -> @Sendable () -> Void {
        lastID += 1
        activities[lastID] = "\(activity) at \(place.fileName):\(place.line)"
        return { [self, id = lastID] in activities[id] = nil }
    }

    func atEnd(_ action: @escaping () -> Void) { endings.append(action) }

    /// Ends the tasks, sessions and servers that the test has started so far.
    func endAll() {
        for ending in exchange(&endings, with: []) { ending() }
    }

    /// Releases the remaining timers, whose actions refer to this scheduler.
    func clear() { withExtendedLifetime((exchange(&timers, with: [:]), exchange(&endings, with: []))) {} }
}
