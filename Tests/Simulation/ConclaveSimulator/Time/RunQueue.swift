import ConclaveCore

/// Chooses what a simulated process runs next: a job of one of its tasks, or a piece of its event loop's work.
///
/// Jobs that are ready at the same time run in an order drawn from the seed, as threads might run them. The event loop
/// is one thread, so its work keeps the order of submission.
package struct RunQueue<Job> {
    package typealias Work = @Sendable () -> Void

    package enum Next {
        case job(Job)
        case work(Work)
    }

    private var jobs: [Job] = []
    private var work = RingBuffer<Work>()

    package init() {}

    package var isEmpty: Bool { jobs.isEmpty && work.isEmpty }

    package mutating func enqueue(_ job: Job) { jobs.append(job) }

    package mutating func submit(_ piece: @escaping Work) { work.append(piece) }

    /// Removes and returns what runs next, or returns `nil` if the queue is empty.
    package mutating func next(using random: inout SeededRandom) -> Next? {
        if jobs.isEmpty || !work.isEmpty && random.chance(perMille: 500) { return work.popFirst().map(Next.work) }
        return .job(jobs.remove(at: jobs.count == 1 ? 0 : random.index(below: min(jobs.count, 4))))
    }
}
