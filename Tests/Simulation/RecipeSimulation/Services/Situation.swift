import ConclaveCore
import ConclaveSimulator

/// The circumstances in which a service uses a recipe. Each run of `simulate --services` has one.
enum Situation: Sendable {
    /// The recipe has a path of its own.
    case alone
    /// Lasting state above, below or at the path of a recipe whose nodes are containers.
    case nested
    /// Holds are taken by scopes such as `withLock`. In half of the runs, their nodes are also removed by hand.
    case scoped
    /// Each client runs many tasks. At locks, some contenders behave like those of other libraries.
    case crowded
    /// Many tasks on each client call faster than they can be served, and nearly all of them soon give up.
    case overloaded
    /// The path has given out nearly all of its sequence numbers.
    case aged

    /// Returns the situations that are tried for a recipe. One that is listed more often gets more runs.
    static func all(of family: RecipeFamily) -> [Situation] {
        switch family {
        case .configuration, .semaphoreLimit, .latch, .gate: [.nested]
        case .counter, .idBlocks: [.nested, .nested, .crowded]
        case .ids: [.nested, .nested, .aged, .crowded]
        case .queue: [.nested, .nested, .scoped, .aged]
        case .firstCome: [.nested, .scoped, .overloaded]
        case .lock, .readWrite, .election, .semaphore: [.scoped, .scoped, .aged, .crowded, .overloaded]
        case .delayedLock: [.crowded]
        case .multiLock, .workerSlots: [.scoped]
        case .boundedQueue: [.crowded, .overloaded]
        case .priorityQueue: [.alone, .alone, .aged]
        case .commands: [.aged]
        case .changingLock, .heartbeats, .progress, .delayQueue, .doubleBarrier, .breakingBarrier,
            .breakingDoubleBarrier, .group, .countBarrier, .configurationSet, .mirror, .services,
            .partition, .schedule, .agreement, .once, .subtreeMirror, .settingTrials:
            [.alone]
        }
    }
}

extension Scenario {
    /// The run of a service: one recipe in one of its situations, short and busy.
    init(serviceWith options: SimulationOptions, variant: UInt64, families: [RecipeFamily]) {
        var options = options
        options.seed ^= variant << 32
        self.init(options, families: families)
        var random = SeededRandom(seed: options.seed ^ 0x7365_7276_6963_6521)
        let place = places[0]
        let situation = random.pick(Situation.all(of: place.family))
        self.situation = situation
        places = [place]
        closesPerMille = 0
        restMilliseconds = random.magnitude(20...300)
        holdMilliseconds = random.magnitude(2...300)
        patienceMilliseconds = random.magnitude(5...1_000)
        longestTimeoutMilliseconds = random.chance(perMille: 500) ? 1_200 : 4_000
        isLasting = random.chance(perMille: 700)
        failsPerMille = random.between(200...1_000)
        switch situation {
        case .alone: break
        case .nested: nest(place, &random)
        case .scoped:
            removesNodes = random.chance(perMille: 500)
            if random.chance(perMille: 400) { crowd(&random) }
        case .crowded:
            crowd(&random)
            if place.family == .lock || place.family == .readWrite, random.chance(perMille: 500) {
                foreignPerMille = random.between(50...400)
            }
        case .overloaded:
            crowd(&random)
            restMilliseconds /= 3
            (withdrawsPerMille, triesPerMille) = (random.between(800...980), 0)
            patienceMilliseconds = random.between(10...200)
        case .aged:
            places[0].path = AgedNodes.path(of: place.family, atTheEnd: random.chance(perMille: 500))
            // Once the numbers are used up, no item can be put for the clients that still wait at the end.
            limitsEveryWait = place.isQueueOfItems
        }
    }

    private mutating func crowd(_ random: inout SeededRandom) {
        actors = Int(random.between(6...20))
        restMilliseconds = random.between(20...60) * Int64(actors)
        holdMilliseconds = random.magnitude(2...30)
    }

    /// Puts lasting state and a recipe that makes containers into one subtree.
    private mutating func nest(_ place: Place, _ random: inout SeededRandom) {
        let base = place.path
        // Groups and barriers take every child for a member, whereas these recipes can tell their contenders from other
        // nodes.
        let queueing: [RecipeFamily] = [.lock, .election, .readWrite]
        var lasting = place
        var neighbour = Place(family: random.pick(queueing), name: "neighbour", limit: place.limit)
        neighbour.path = base
        switch random.below(10) {
        case 0..<2: lasting.path = base + "/state"
        case 2..<4 where [.configuration, .counter, .idBlocks, .semaphoreLimit, .gate].contains(place.family): break
        default:
            let family = random.pick(queueing + [.group, .doubleBarrier, .semaphore, .multiLock])
            neighbour = Place(family: family, name: neighbour.name, limit: place.limit)
            neighbour.path = base + (random.chance(perMille: 500) ? "/jobs" : "/eu/jobs")
        }
        lasting.isShared = true
        lasting.beginsMilliseconds = random.between(0...1_500)
        neighbour.shiftMilliseconds = random.between(150...700)
        makesContainers = random.chance(perMille: 500)
        places = makesContainers && random.chance(perMille: 500) ? [lasting] : [lasting, neighbour]
        if places.count == 1, random.chance(perMille: 600) { childlessMilliseconds = lasting.beginsMilliseconds + 700 }
        holdMilliseconds = random.magnitude(2...60)
        // A gate with something below it does not open, and a latch may be refused.
        limitsEveryWait = place.family == .gate || place.family == .latch
    }
}

extension SeededRandom {
    fileprivate mutating func pick<Choice>(_ choices: [Choice]) -> Choice { choices[index(below: choices.count)] }
}
