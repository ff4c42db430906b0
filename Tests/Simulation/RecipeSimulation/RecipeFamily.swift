import RecipeLayouts
import Recipes

/// A recipe that clients use in a run.
package enum RecipeFamily: String, CaseIterable, Sendable {
    case lock
    /// A lock after whose abnormal loss the next holder has to wait.
    case delayedLock
    case firstCome
    case readWrite
    case election
    case semaphore
    case multiLock
    case workerSlots
    case counter
    case group
    case queue
    /// A queue that has room for so many items.
    case boundedQueue
    case doubleBarrier
    case countBarrier
    case gate
    case latch
    case configuration
    case configurationSet
    /// A `SubtreeCache`.
    case mirror
    case commands
    case services
    /// Shares of work that an elected member assigns to members.
    case partition
    case schedule
    case agreement
    case priorityQueue
    case delayQueue
    /// Ids from sequential nodes.
    case ids
    case idBlocks
    /// The node in which a semaphore keeps its limit.
    case semaphoreLimit
    /// A read/write lock whose holders upgrade and downgrade.
    case changingLock
    case heartbeats
    case progress
    /// A count barrier that breaks when a member goes.
    case breakingBarrier
    case breakingDoubleBarrier
    case once
    /// What `conclave mirror` runs.
    case subtreeMirror

    /// Those that `simulate --recipes` chooses from. Another member would change the run of every seed.
    package static let mixed = allCases.filter { $0 != .subtreeMirror }

    /// Those that `simulate --services` chooses from.
    package static let ofServices: [RecipeFamily] = [
        .configuration, .counter, .ids, .idBlocks, .semaphoreLimit, .queue, .latch, .gate, .firstCome, .lock,
        .readWrite, .election, .semaphore, .multiLock, .workerSlots, .changingLock, .boundedQueue, .priorityQueue,
        .delayQueue, .commands, .heartbeats, .progress, .doubleBarrier, .breakingBarrier, .breakingDoubleBarrier,
        .delayedLock,
    ]

    /// The recipes that `simulate --embedded` chooses from by default. It runs the election through `Singleton`.
    package static let ofReplicas: [RecipeFamily] = [.lock, .delayedLock, .readWrite, .election, .semaphore, .counter]

    /// Those who wait stand in a queue of sequential nodes, in which each is waited for by the next one only.
    var queues: Bool {
        switch self {
        case .lock, .delayedLock, .readWrite, .election, .multiLock: true
        case .firstCome, .semaphore, .workerSlots, .counter, .group, .queue, .boundedQueue, .doubleBarrier,
            .countBarrier, .gate, .latch, .configuration, .configurationSet, .mirror, .commands,
            .services, .partition, .schedule, .agreement, .priorityQueue, .delayQueue, .ids, .idBlocks, .semaphoreLimit,
            .changingLock, .heartbeats, .progress, .breakingBarrier, .breakingDoubleBarrier, .once, .subtreeMirror:
            false
        }
    }

    /// Whoever holds can write behind a guard, and holds no longer than the window of the session.
    var isFenced: Bool {
        switch self {
        case .lock, .delayedLock, .readWrite, .election, .multiLock, .firstCome, .semaphore, .workerSlots, .queue,
            .boundedQueue:
            true
        case .counter, .group, .doubleBarrier, .countBarrier, .gate, .latch, .configuration, .configurationSet, .mirror,
            .commands, .services, .partition, .schedule, .agreement, .priorityQueue, .delayQueue, .ids, .idBlocks,
            .semaphoreLimit, .changingLock, .heartbeats, .progress, .breakingBarrier, .breakingDoubleBarrier, .once,
            .subtreeMirror:
            false
        }
    }
}

extension Scenario {
    /// Where a recipe is used.
    package struct Place: Sendable {
        let family: RecipeFamily
        let name: String
        /// How many leases of a semaphore there are, numbers for workers, names in a group; how many items are taken
        /// together at most.
        let limit: Int
        /// Where the contenders are, or the node itself.
        var path: String
        /// Lasting state that has the containers of others above, below or at its path.
        var isShared = false
        /// Nobody uses it before, so that others may have made its node.
        var beginsMilliseconds: Int64 = 0
        /// It is used for so long, and then not for as long, so that its containers become empty.
        var shiftMilliseconds: Int64?

        package init(family: RecipeFamily, name: String, limit: Int = 1) {
            self.family = family
            self.name = name
            self.limit = limit
            path = Self.root + name
        }

        func isUsed(atMilliseconds time: Int64) -> Bool {
            time >= beginsMilliseconds && shiftMilliseconds.map { (time / $0).isMultiple(of: 2) } ?? true
        }

        /// What holders write with their guard, and without.
        var guardedOutput: String { "/out/" + name + "-guarded" }
        var bareOutput: String { "/out/" + name + "-bare" }
        /// What scheduled jobs write with the guard of their run.
        var runOutput: String { "/out/" + name + "-run" }
        /// The node of a mirror, with its status.
        var mirrorOutput: String { "/out/" + name + "-mirror" }

        /// How long the next one waits after a hold that ended without a release.
        var delay: Duration? { family == .delayedLock ? .milliseconds(250 * limit) : nil }

        /// What is there from the beginning, to be written to.
        var outputs: [String] {
            [guardedOutput, bareOutput]
                + (family == .commands ? [CommandNodes(at: path).effects] : family == .schedule ? [runOutput] : [])
        }

        /// The most items of a queue, if it has a limit.
        var capacity: Int? { family == .boundedQueue ? limit + 1 : nil }

        var isQueueOfItems: Bool { family == .queue || family == .boundedQueue || isRanked }

        var isRanked: Bool { family == .priorityQueue || family == .delayQueue }

        /// The item in a node of a queue.
        func payload(of life: RecipeHistory.Life) -> [UInt8] {
            isRanked ? CuratorEnvelope.open(life.value)?.first ?? [] : life.value
        }

        /// How many revisions of a value are kept.
        var historyLimit: Int { limit + 1 }

        /// How many must come to a barrier.
        var meeting: Int { limit + 1 }

        /// Whether a member that goes breaks the barrier.
        var breaks: Bool { family == .breakingBarrier || family == .breakingDoubleBarrier }

        /// The pieces of work that are done once, one after the other.
        var pieces: [String] { (0..<40).map { "\(path)/\($0)" } }

        /// The locks that are held together.
        var members: [String] { (0...limit).map { "\(path)/\($0)" } }

        /// The nodes below which those who wait stand in a queue.
        var queues: [String] { family == .multiLock ? members : family.queues ? [path] : [] }

        /// Nodes whose children come and go.
        var parents: [String] {
            switch family {
            case .lock, .delayedLock, .readWrite, .election, .firstCome, .group, .doubleBarrier, .countBarrier,
                .changingLock, .heartbeats, .breakingBarrier:
                [path]
            // A broken one stays so until all members know it: later members meet at the next.
            case .breakingDoubleBarrier: (0..<12).map { "\(path)/round\($0)" }
            case .schedule: [Schedule.schedulersPath(path)]
            case .once: pieces.map(Once.runnersPath)
            case .multiLock: members
            case .semaphore: [path + "/locks", path + "/leases"]
            case .workerSlots: [path + "/slots"]
            // Items stay until somebody takes them, marks as long as the session.
            case .queue, .boundedQueue, .priorityQueue, .delayQueue: [QueueNodes(items: path).claims]
            // A gate stays closed and a latch open; values and trees stay.
            case .counter, .gate, .latch, .configuration, .configurationSet, .mirror, .commands, .services, .partition,
                .agreement, .ids, .idBlocks, .semaphoreLimit, .progress, .subtreeMirror:
                []
            }
        }

        private static let root = "/recipe/"
    }
}
