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
    /// A queue with a limited capacity.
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
    /// A semaphore whose limit is stored in a node.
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
    /// Named live settings, and trials of new values on one of them.
    case settingTrials

    /// The recipes that `simulate --recipes` chooses from. Adding one would change the run of every seed.
    package static let mixed = allCases.filter { $0 != .subtreeMirror && $0 != .settingTrials }

    /// The recipes that `simulate --services` chooses from.
    package static let ofServices: [RecipeFamily] = [
        .configuration, .counter, .ids, .idBlocks, .semaphoreLimit, .queue, .latch, .gate, .firstCome, .lock,
        .readWrite, .election, .semaphore, .multiLock, .workerSlots, .changingLock, .boundedQueue, .priorityQueue,
        .delayQueue, .commands, .heartbeats, .progress, .doubleBarrier, .breakingBarrier, .breakingDoubleBarrier,
        .delayedLock,
    ]

    /// The recipes that `simulate --embedded` chooses from by default. It runs the election through `Singleton`.
    package static let ofReplicas: [RecipeFamily] = [.lock, .delayedLock, .readWrite, .election, .semaphore, .counter]

    /// Whether the waiters form a queue of sequential nodes, in which only its successor waits for each node.
    var queues: Bool {
        switch self {
        case .lock, .delayedLock, .readWrite, .election, .multiLock: true
        case .firstCome, .semaphore, .workerSlots, .counter, .group, .queue, .boundedQueue, .doubleBarrier,
            .countBarrier, .gate, .latch, .configuration, .configurationSet, .mirror, .commands,
            .services, .partition, .schedule, .agreement, .priorityQueue, .delayQueue, .ids, .idBlocks, .semaphoreLimit,
            .changingLock, .heartbeats, .progress, .breakingBarrier, .breakingDoubleBarrier, .once, .subtreeMirror,
            .settingTrials:
            false
        }
    }

    /// Whether a holder can make guarded writes, and holds no longer than the session's hold window.
    var isFenced: Bool {
        switch self {
        case .lock, .delayedLock, .readWrite, .election, .multiLock, .firstCome, .semaphore, .workerSlots, .queue,
            .boundedQueue:
            true
        case .counter, .group, .doubleBarrier, .countBarrier, .gate, .latch, .configuration, .configurationSet, .mirror,
            .commands, .services, .partition, .schedule, .agreement, .priorityQueue, .delayQueue, .ids, .idBlocks,
            .semaphoreLimit, .changingLock, .heartbeats, .progress, .breakingBarrier, .breakingDoubleBarrier, .once,
            .subtreeMirror, .settingTrials:
            false
        }
    }
}

extension Scenario {
    /// A recipe at one path, with its parameters.
    package struct Place: Sendable {
        let family: RecipeFamily
        let name: String
        /// The recipe's size parameter: the number of a semaphore's leases, of worker slots or of names in a group, or
        /// the most items that are taken at once.
        let limit: Int
        /// The parent of the contenders' nodes, or the recipe's own node.
        var path: String
        /// Whether this is lasting state that has another recipe's containers above, below or at its path.
        var isShared = false
        /// No client uses the recipe before this time, so that other recipes may create its node first.
        var beginsMilliseconds: Int64 = 0
        /// The recipe is alternately used and left idle for this long, so that its containers become empty.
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

        /// The nodes that holders write to with their guard, and without it.
        var guardedOutput: String { "/out/" + name + "-guarded" }
        var bareOutput: String { "/out/" + name + "-bare" }
        /// The node that scheduled jobs write to with the guard of their run.
        var runOutput: String { "/out/" + name + "-run" }
        /// The node of a mirror, with its status.
        var mirrorOutput: String { "/out/" + name + "-mirror" }

        /// The lock delay: how long the next holder waits after a hold that ended without a release.
        var delay: Duration? { family == .delayedLock ? .milliseconds(250 * limit) : nil }

        /// The nodes that the workload creates at its start and then writes to.
        var outputs: [String] {
            [guardedOutput, bareOutput]
                + (family == .commands ? [CommandNodes(at: path).effects] : family == .schedule ? [runOutput] : [])
        }

        /// The capacity of a queue, or `nil` if it is unbounded.
        var capacity: Int? { family == .boundedQueue ? limit + 1 : nil }

        var isQueueOfItems: Bool { family == .queue || family == .boundedQueue || isRanked }

        var isRanked: Bool { family == .priorityQueue || family == .delayQueue }

        /// The item in a node of a queue.
        func payload(of life: RecipeHistory.NodeLifetime) -> [UInt8] { payload(in: life.value) }

        /// Whether the items of this FIFO queue become dead letters after two deliveries.
        var hasDeadLetters: Bool { limit == 2 }

        func payload(in data: [UInt8]) -> [UInt8] { isRanked ? CuratorEnvelope.open(data)?.first ?? [] : data }

        /// How many revisions of a value are kept.
        var historyLimit: Int { limit + 1 }

        /// The number of members that must arrive at a barrier.
        var meeting: Int { limit + 1 }

        /// Whether a member that leaves breaks the barrier.
        var breaks: Bool { family == .breakingBarrier || family == .breakingDoubleBarrier }

        /// The pieces of work that are done once, one after the other.
        var pieces: [String] { (0..<40).map { "\(path)/\($0)" } }

        /// The paths of a multi-lock's locks.
        var members: [String] { (0...limit).map { "\(path)/\($0)" } }

        /// The nodes under which waiters queue.
        var queues: [String] { family == .multiLock ? members : family.queues ? [path] : [] }

        /// Nodes whose children come and go.
        var parents: [String] {
            switch family {
            case .lock, .delayedLock, .readWrite, .election, .firstCome, .group, .doubleBarrier, .countBarrier,
                .changingLock, .heartbeats, .breakingBarrier:
                [path]
            // A broken barrier stays broken until all of its members know, so later members meet at the next path.
            case .breakingDoubleBarrier: (0..<12).map { "\(path)/round\($0)" }
            case .schedule: [Schedule.schedulersPath(path)]
            case .once: pieces.map(Once.runnersPath)
            case .multiLock: members
            case .semaphore: [path + "/locks", path + "/leases"]
            case .workerSlots: [path + "/slots"]
            // Items stay until they are taken, and markers stay as long as their session, so only the claims count.
            case .queue, .boundedQueue, .priorityQueue, .delayQueue: [QueueNodes(items: path).claims]
            // These recipes leave their nodes in place: a gate stays closed, a latch stays open, and values and trees
            // remain.
            case .counter, .gate, .latch, .configuration, .configurationSet, .mirror, .commands, .services, .partition,
                .agreement, .ids, .idBlocks, .semaphoreLimit, .progress, .subtreeMirror, .settingTrials:
                []
            }
        }

        private static let root = "/recipe/"
    }
}
